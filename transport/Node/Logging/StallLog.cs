using DEngine.Core.Pacing;
using DEngine.Network;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.StateMachines;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Logs what has blocked the event loop. Thread-safe.</summary>
/// <param name="log">The logger to write to.</param>
/// <param name="node">This node's ID.</param>
/// <param name="machines">The names of the application's state machines.</param>
internal sealed partial class StallLog(ILogger log, uint node, ICollection<string> machines)
{
    private const string SlowCallAdvice = "Keep that call shorter than the heartbeat interval, and move slow work out of the state machine";

    private readonly MonotonicClock _clock = new();
    private readonly Throttle<(StallCause, string?, string?)> _lines = new(TimeSpan.FromSeconds(10));

    public void OnStall(LoopStall stall)
    {
        if (!_lines.IsDue((stall.Cause, stall.Member, stall.Machine), _clock.Now, out int more)) return;
        long milliseconds = (long)stall.Duration.TotalMilliseconds;
        if (stall.Cause == StallCause.StateMachineHangs) Hangs(log, node, CallOf(stall), milliseconds);
        else if (stall.Cause == StallCause.BlockedPool) PoolBlocked(log, node, milliseconds);
        else HeldUp(log, node, milliseconds, CauseOf(stall), more == 0 ? "" : $" ({more} similar messages suppressed)");
    }

    public string Describe(in MachineCall call)
    {
        ICollection<string> names = call.Machine is { } name ? [name] : machines;
        string quoted = string.Join(" or ", names.Select(machine => $"\"{machine}\""));
        return RunningCalls.Describe(call.Member, names.Count == 0 ? "the key-value store" : $"the state machine {quoted}", call.Index);
    }

    private string CauseOf(in LoopStall stall) => stall.Cause switch
    {
        StallCause.StateMachine or StallCause.StateMachineHangs => $"{CallOf(stall)}. {SlowCallAdvice}",
        StallCause.GarbageCollection => "a garbage collection pause. Give the process more memory, or increase the election timeout",
        StallCause.NotScheduled =>
            "the operating system, which did not schedule its thread. Check for a CPU limit, swapping, or a suspended process or machine",
        StallCause.LongPass =>
            "a slow iteration outside the application's code. Check for a CPU limit or swapping, and for a slow disk if the store uses FASTER",
        _ => throw new InvariantViolationException($"unknown cause {stall.Cause}"),
    };

    private string CallOf(in LoopStall stall) => Describe(new MachineCall(stall.Member!, stall.Machine, stall.Index));

    [LoggerMessage(260, LogLevel.Warning, "[Node {Node}] The event loop was blocked for {Milliseconds} ms by {Cause}{More}")]
    private static partial void HeldUp(ILogger logger, uint node, long milliseconds, string cause, string more);

    [LoggerMessage(261, LogLevel.Error,
        "[Node {Node}] {Call} has not returned for {Milliseconds} ms or more. This node sends no messages and responds to no requests until it returns")]
    private static partial void Hangs(ILogger logger, uint node, string call, long milliseconds);

    [LoggerMessage(266, LogLevel.Warning, "[Node {Node}] Thread pool starvation: queued work has waited for {Milliseconds} ms. "
        + "This delays watches and new connections, including those from peers. Check for code that blocks thread pool threads, "
        + "or increase ThreadPool.SetMinThreads")]
    private static partial void PoolBlocked(ILogger logger, uint node, long milliseconds);
}
