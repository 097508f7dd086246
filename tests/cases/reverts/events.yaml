- name: target-input-replaced-by-a-path
  why: A target cannot have both Input and InputPath.
  source: behavioral/events__sqs/check_events_delivery_and_failure_conflicting_input_and_input_path_rejected.py
  resourceType: AWS::Events::Rule
  physicalId: nightly
  properties:
    ScheduleExpression: rate(1 day)
    Targets: [&target {Id: jobs, Arn: "arn:aws:sqs:us-east-1:123456789012:jobs", Input: "{}"}]
  responses:
    DescribeRule: {Name: nightly, ScheduleExpression: rate(1 day), State: ENABLED}
    ListTargetsByRule: {Targets: [*target]}
  edit: {ListTargetsByRule.Targets.0.Input: null, ListTargetsByRule.Targets.0.InputPath: $.detail}
  options: ["--only=It:Targets"]
  requests:
    - PutTargets: {Rule: nightly, EventBusName: default, Targets: [*target]}

- name: schedule-window-added
  why: Scheduler rejects a window's length if the window is off.
  source: behavioral/scheduler/check_update_schedule_off_with_max_window_rejected.py
  resourceType: AWS::Scheduler::Schedule
  physicalId: nightly
  properties: &schedule
    ScheduleExpression: rate(1 day)
    FlexibleTimeWindow: {Mode: "OFF"}
    Target: {Arn: "arn:aws:sqs:us-east-1:123456789012:jobs", RoleArn: "arn:aws:iam::123456789012:role/jobs"}
  responses:
    GetSchedule: &whole {<<: *schedule, Name: nightly, GroupName: default, State: ENABLED}
  edit: {GetSchedule.FlexibleTimeWindow: {Mode: FLEXIBLE, MaximumWindowInMinutes: 5}}
  options: ["--only=It:FlexibleTimeWindow.Mode"]
  requests:
    - UpdateSchedule: *whole
