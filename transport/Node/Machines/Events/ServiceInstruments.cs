using System.Diagnostics.Metrics;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine.Events;

/// <summary>The metrics of timers, calls, stored events and handlers. They are read from the published state when a listener asks.</summary>
internal static class ServiceInstruments
{
    public static void AddTo(Meter meter, NodeHandlers handlers)
    {
        IReadOnlyList<MachineHandlers> machines = handlers.Machines;
        if (machines.Count == 0) return;
        _ = meter.CreateObservableGauge("dengine_pending_timers", () => OfEach(static data => data.Timers.Count), null, "Timers that have not fired yet");
        _ = meter.CreateObservableGauge("dengine_stored_events_bytes", () => OfEach(static data => data.Events.Bytes), "By", "Size of the stored events");
        _ = meter.CreateObservableGauge(
            "dengine_stored_events_limit_bytes", () => OfEach(static data => data.Events.BytesMax), "By",
            "Size limit of the stored events; commands are rejected while a handler's unhandled events exceed it");
        _ = meter.CreateObservableGauge(
            "dengine_handler_pending_events",
            () => machines.SelectMany(machine => machine.Recorded.Select(handler => Of(machine, handler.Id, handler.Pending))),
            null, "Events that the log does not yet record as handled by this handler");
        _ = meter.CreateObservableCounter(
            "dengine_handler_failures_total",
            () => machines.SelectMany(machine => machine.Runners.Select(runner => Of(machine, runner.Id, runner.Monitor.Failures))),
            null, "Event handler invocations that threw an exception on this node");
        _ = meter.CreateObservableGauge("dengine_failed_timers", () => OfEach(static data => data.FailedTimers.Count), null,
            "Timers that threw an exception and are waiting for an operator");
        _ = meter.CreateObservableCounter(
            "dengine_dropped_timers_total", () => OfEach(static data => data.DroppedTimers),
            null, "Failed timers that were dropped because too many were kept");
        _ = meter.CreateObservableGauge(
            "dengine_failed_call_results", () => OfEach(static data => data.FailedResults.Count),
            null, "External call results on which the service threw an exception, and which are waiting for an operator");
        _ = meter.CreateObservableGauge(
            "dengine_pending_calls", () => OfCalls(static (machine, call) => machine.Service.Published.PendingCalls.CountOf(call)),
            null, "Pending external calls");
        _ = meter.CreateObservableGauge(
            "dengine_stuck_call_handlers", () => OfCalls((machine, call) => handlers.IsLeading && machine.Calls.ProblemOf(call) is not null ? 1 : 0),
            null, "On the leader, 1 if an external call of this type keeps failing or hangs, or has no registered handler");
        _ = meter.CreateObservableCounter(
            "dengine_call_failures_total", () => OfCalls(static (machine, call) => machine.Calls.RunnerOf(call)?.Monitor.Failures ?? 0),
            null, "External call attempts that failed on this node");
        _ = meter.CreateObservableCounter(
            "dengine_late_call_outcomes_total", () => OfCalls(static (machine, call) => machine.Calls.RunnerOf(call)?.Monitor.Late ?? 0),
            null, "Outcomes that a handler on this node returned after the external call had already ended");

        IEnumerable<Measurement<long>> OfCalls(Func<MachineHandlers, string, long> read) => machines.SelectMany(machine =>
            machine.Calls.Messages.Select(call => new Measurement<long>(read(machine, call), TagOf(machine), new KeyValuePair<string, object?>("call", call))));

        IEnumerable<Measurement<long>> OfEach(Func<ServiceData, long> read) =>
            machines.Select(machine => new Measurement<long>(read(machine.Service.Published), TagOf(machine)));
    }

    private static KeyValuePair<string, object?> TagOf(MachineHandlers machine) => new("machine", machine.Name);

    private static Measurement<long> Of(MachineHandlers machine, HandlerId handler, long value) =>
        new(value, TagOf(machine), new KeyValuePair<string, object?>("handler", handler.ToString()));
}
