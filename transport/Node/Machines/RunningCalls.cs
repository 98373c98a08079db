using System.Diagnostics;
using DEngine.Core.Pacing;
using DEngine.Runtime.Machines;
using DEngine.Runtime.Polling;
using DEngine.Threads;
using Microsoft.Extensions.Logging;

namespace DEngine.StateMachines;

/// <summary>
/// Tracks the state machine calls that a node is waiting for. It logs a call that does not return, and names that call when a shutdown or a cancellation
/// abandons it. Thread-safe.
/// </summary>
internal sealed partial class RunningCalls(ILogger log, uint node)
{
    private static readonly TimeSpan LongCall = TimeSpan.FromSeconds(5), CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long cancelled work may take to end, and to release its files.</summary>
    private static readonly TimeSpan CancellationTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly List<Running> _running = [];
    private bool _isCheckDue;

    /// <summary>
    /// Describes the call that the event loop is running. The function returns null if there is no such call, and is itself null until the event loop exists.
    /// </summary>
    public Func<string?>? DescribeCallOnLoop { get; set; }

    /// <summary>The call that a timed-out wait is probably blocked on, or null if no state machine call has been running for long.</summary>
    public string? Blocked
    {
        get
        {
            lock (_gate) return DescribeCallOnLoop?.Invoke() ?? _running.Find(static running => running.Time >= CheckInterval)?.Name;
        }
    }

    public static string Describe(string member, string machine, long index) => $"{member} of {machine}{(index == 0 ? "" : $" at entry {index}")}";

    /// <inheritdoc cref="Core.StateMachine.ICallObserver.Enter"/>
    public IDisposable? Enter(in MachineCall call)
    {
        // Calls for a log entry are the frequent ones, and the event loop monitors those itself, also on a database's thread.
        if (call.Index != 0 && (Poller.IsOnLoop || DatabaseThreads.IsCurrent)) return null;
        var running = new Running(this, call);
        lock (_gate)
        {
            _running.Add(running);
            ScheduleCheck();
        }

        return running;
    }

    /// <summary>
    /// Waits for work that calls state machines. After a cancellation it waits only a moment longer, because such a call cannot be interrupted.
    /// </summary>
    /// <param name="work">The work. After a cancellation it ends by itself, unless it is blocked.</param>
    /// <param name="consequence">Text for the error message that tells the caller what follows if the work is abandoned.</param>
    /// <param name="cancellationToken">The cancellation token, which the work also observes.</param>
    /// <exception cref="OperationCanceledException">The work was canceled. If it is abandoned, the message names the blocked call, if one is known.</exception>
    public async Task<T> WaitAsync<T>(Task<T> work, string consequence, CancellationToken cancellationToken)
    {
        await ((Task)work).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ((Task)work).WaitAsync(CancellationTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (work.IsCompleted) return await work.ConfigureAwait(false);
        string text =
            $"{(Blocked is { } call ? $"{call} has not returned" : "The canceled operation has not finished yet")}, and is left running. {consequence}";
        LeftBehind(log, node, text);
        throw new OperationCanceledException(text, cancellationToken);
    }

    private void ScheduleCheck()
    {
        if (_isCheckDue) return;
        _isCheckDue = true;
        TimerThread.Shared.Once(CheckInterval, static calls => ((RunningCalls)calls!).Check(), this);
    }

    private void Check()
    {
        Running[] late;
        lock (_gate)
        {
            late = [.. _running.Where(static running => !running.IsLogged && running.Time >= LongCall)];
            foreach (Running running in late) running.IsLogged = true;
            _isCheckDue = false;
            if (_running.Exists(static running => !running.IsLogged)) ScheduleCheck();
        }

        foreach (Running running in late) Hangs(log, node, running.Name, (long)running.Time.TotalMilliseconds);
    }

    [LoggerMessage(267, LogLevel.Error,
        "[Node {Node}] {Call} has not returned for {Milliseconds} ms or more. Anything that depends on it is blocked, such as startup, a snapshot or a backup")]
    private static partial void Hangs(ILogger logger, uint node, string call, long milliseconds);

    [LoggerMessage(268, LogLevel.Error, "[Node {Node}] {Text}")]
    private static partial void LeftBehind(ILogger logger, uint node, string text);

    private sealed class Running(RunningCalls owner, MachineCall call) : IDisposable
    {
        private readonly long _began = Stopwatch.GetTimestamp();

        public string Name => Describe(call.Member, $"the state machine \"{call.Machine}\"", call.Index);

        public TimeSpan Time => Stopwatch.GetElapsedTime(_began);

        public bool IsLogged { get; set; }

        public void Dispose()
        {
            lock (owner._gate) owner._running.Remove(this);
        }
    }
}
