using System.Diagnostics.Metrics;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine.Events;

/// <summary>The metrics of timers, stored events and handlers. They are read from the published state when a listener asks.</summary>
internal static class ServiceInstruments
{
    public static void AddTo(Meter meter, IReadOnlyList<MachineHandlers> machines)
    {
        if (machines.Count == 0) return;
        _ = meter.CreateObservableGauge("dengine_pending_timers", () => OfEach(static data => data.Timers.Count), null, "Timers that have not fired yet");
        _ = meter.CreateObservableGauge("dengine_stored_events_bytes", () => OfEach(static data => data.Events.Bytes), "By", "Size of the events that are kept");
        _ = meter.CreateObservableGauge(
            "dengine_stored_events_limit_bytes", () => OfEach(static data => data.Events.BytesMax), "By", "Their bound; callers are refused while a handler holds more");
        _ = meter.CreateObservableGauge(
            "dengine_handler_pending_events",
            () => machines.SelectMany(machine => machine.Recorded.Select(handler => Of(machine, handler.Id, handler.Pending))),
            null, "Events that a handler has not handled yet, as the log records it");
        _ = meter.CreateObservableCounter(
            "dengine_handler_failures_total",
            () => machines.SelectMany(machine => machine.Runners.Select(runner => Of(machine, runner.Id, runner.Monitor.Failures))),
            null, "Calls of a handler that have thrown on this node");

        IEnumerable<Measurement<long>> OfEach(Func<ServiceData, long> read) =>
            machines.Select(machine => new Measurement<long>(read(machine.Service.Published), TagOf(machine)));
    }

    private static KeyValuePair<string, object?> TagOf(MachineHandlers machine) => new("machine", machine.Name);

    private static Measurement<long> Of(MachineHandlers machine, HandlerId handler, long value) =>
        new(value, TagOf(machine), new KeyValuePair<string, object?>("handler", handler.ToString()));
}
