"""All HTML: the pages in S3, and the views of `driftwarden ui`. The UI's server is `cli/ui/`.

Start at `status.py`. It, `history.py`, `report.py`, `digest.py` and `plan.py` each prepare the values of one
page. `render.py` fills a file from `templates/` with them. That folder also has the stylesheet.
"""
