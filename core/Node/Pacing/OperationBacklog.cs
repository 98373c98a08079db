using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Pacing;

/// <summary>
/// Queues a node's operations for the application's state machines in front of its session. An entry in the log can no longer be rejected, and its cost is
/// known only once it has been applied. So each state machine has a window of operations in flight, which follows the measured cost, and further operations
/// wait here in order, where a rejection is still certain. An operation waits for at most half of its timeout, and is rejected as soon as the measured cost
/// predicts a longer wait.
/// <para>
/// Each member may always use an equal share of <see cref="SharedWindow"/>. A member that sends almost all commands may exceed its share: see
/// <see cref="RecentUse"/>. So the senders limit the log's backlog, and the leader does not have to queue commands in front of other writes.
/// </para>
/// </summary>
/// <param name="raft">Provides the leader and the number of members.</param>
/// <param name="session">Receives each operation when the window has room for it.</param>
/// <param name="options">The node's limits.</param>
/// <param name="sweepInterval">How often the waiting operations are checked against the latest costs.</param>
/// <param name="reject">Completes an operation that never reached the session.</param>
internal sealed class OperationBacklog(
    RaftNode raft, SessionClient session, NodeOptions options, TimeSpan sweepInterval, Action<ulong, Rejection> reject)
{
    /// <summary>The window while a state machine's cost is not known yet, or while other state machines fill the session.</summary>
    private const int InitialWindow = 8;

    /// <summary>The windows of all members together, if all of them send. 768 commands that suddenly take 5 ms each are applied in 3.8 s.</summary>
    private const int SharedWindow = 768;

    /// <summary>
    /// The most commands that batches can have in the largest window, and in the windows of all state machines together. A smaller window holds
    /// proportionally fewer. Batches get more than single commands because they exist to send more per round trip. 1,920 commands that suddenly take
    /// 1.5 ms each are applied in 2.9 s, and busy nodes delay the commit and the reply by up to four passes of one batch each, which makes 3.6 s. That must
    /// stay below two forward timeouts, because a follower then retries for the second time, and such slow passes cannot commit that retry in time.
    /// </summary>
    private const int BatchedCommandsMax = 1920;

    /// <summary>At the measured cost, the windows of all members together take at most a timeout divided by this number to apply.</summary>
    private const int TimeoutDivisor = 4;

    /// <summary>The largest window, 896 by default. That many commands of 5 ms are still applied within the default request timeout of 5 s.</summary>
    private readonly int _windowMax = options.OwnSession.WindowMax - (options.OwnSession.WindowMax / 8);

    /// <summary>The limit for all state machines together, 960 by default. The rest of the session's window stays free for other writes.</summary>
    private readonly int _totalMax = options.OwnSession.WindowMax - (options.OwnSession.WindowMax / 16);

    /// <summary>
    /// The most operations that leave the queues in one pass, 256 by default. If a whole window left at once, the leader, the disks and the followers would
    /// take turns working on it. In smaller groups, their work overlaps.
    /// </summary>
    private readonly int _startsPerPass = Math.Max(1, options.OwnSession.WindowMax / 4);
    private readonly List<Lane> _lanes = [];

    /// <summary>The operations that were canceled in this pass. They are looked up together, so that the queues need no index.</summary>
    private readonly HashSet<ulong> _canceled = [];
    private int _waitingCount;
    private long _waitingBytes;
    private TimeSpan _sweepAt = TimeSpan.MaxValue;
    private TimeSpan? _leaderSince;

    public int WaitingCount => _waitingCount;

    /// <summary>When the backlog next has something to do, or null if no operation is waiting.</summary>
    public TimeSpan? NextDeadline => _canceled.Count > 0 || NextLane() is not null ? TimeSpan.Zero : _waitingCount > 0 ? _sweepAt : null;

    /// <summary>The number of members that share the time budget. It is at least 3, because a small cluster may grow.</summary>
    private int Members => Math.Max(3, raft.Membership.Members.Length);

    private int Share => SharedWindow / Members;

    public void Submit(ulong token, CommandBuffer command, int commands, TimeSpan deadline, long fence, MachineCost cost, TimeSpan now)
    {
        Lane lane = LaneOf(cost);
        var operation = new Operation(token, command, commands, now, deadline, fence);
        cost.Use.Tick(now);

        // Beyond its share, a state machine must not take capacity that others are waiting for.
        bool isNext = _waitingCount == 0 || (lane.Waiting.Count == 0 && lane.InFlight.Count < Share);
        if (isNext && HasCapacity(lane, operation))
        {
            Start(lane, operation, now);
        }
        else if (IsFull(command.Length))
        {
            reject(token, Rejection.TooManyWrites);
        }
        else if (_leaderSince is not null && IsLate(operation, cost, ahead: lane.WaitingCommands, now))
        {
            reject(token, Rejection.SlowMachine(cost.Name));
        }
        else
        {
            Enqueue(lane, operation);
            ScheduleSweep(operation, now);
        }
    }

    /// <summary>Cancels an operation that is waiting here or is in the session. <see cref="ProcessCancellations"/> finds out which.</summary>
    public void Cancel(ulong token)
    {
        if (_waitingCount == 0) session.Cancel(token);
        else _canceled.Add(token);
    }

    /// <summary>Rejects the canceled operations that are waiting here, and passes the others on. Call it before the session's tick.</summary>
    public void ProcessCancellations()
    {
        if (_canceled.Count == 0) return;
        foreach (Lane lane in _lanes)
        {
            for (int left = lane.Waiting.Count; left > 0; left--)
            {
                Operation operation = Dequeue(lane);
                if (_canceled.Remove(operation.Token)) reject(operation.Token, Rejection.NoLeader);
                else Enqueue(lane, operation);
            }
        }

        foreach (ulong token in _canceled) session.Cancel(token);
        _canceled.Clear();
    }

    /// <summary>Called when the session completes an operation. Its token may be reused, and the next operation must not inherit a cancellation.</summary>
    public void OnCompleted(ulong token)
    {
        if (_canceled.Count > 0) _canceled.Remove(token);
    }

    /// <summary>Rejects the operations that would wait too long, and starts those that the windows have room for.</summary>
    public void Tick(TimeSpan now)
    {
        _leaderSince = raft.Leader.IsNone ? null : _leaderSince ?? now;
        if (now >= _sweepAt) Sweep(now);
        foreach (Lane lane in _lanes) lane.Cost.Use.Tick(now);
        for (int left = _startsPerPass; left > 0 && NextLane() is { } next; left--) Start(next, Dequeue(next), now);
        CheckInvariants();
    }

    /// <summary>Rejects all waiting operations.</summary>
    public void Stop()
    {
        ProcessCancellations();
        foreach (Lane lane in _lanes)
        {
            while (lane.Waiting.Count > 0) reject(Dequeue(lane).Token, Rejection.NoLeader);
        }
    }

    private void CheckInvariants()
    {
        int inFlight = TotalInFlight().Operations;
        Invariant.Holds(inFlight <= session.Count, "an operation that is counted as in flight is in the session (S3)", inFlight, session.Count);
        Invariant.Holds(_waitingCount > 0 || _waitingBytes == 0, "empty queues hold no bytes (S3)", _waitingCount, _waitingBytes);
    }

    private bool IsFull(int bytes) =>
        session.Count + _waitingCount >= options.OwnSession.OperationsMax || session.Bytes + _waitingBytes + bytes > options.OwnSession.OperationBytesMax;

    /// <summary>Returns the lane with the fewest operations in flight among those that can start one, so that busy lanes share the session equally.</summary>
    private Lane? NextLane()
    {
        Lane? next = null;
        foreach (Lane lane in _lanes)
        {
            if (next is not null && next.InFlight.Count <= lane.InFlight.Count) continue;
            if (lane.Waiting.TryPeek(out Operation first) && HasCapacity(lane, first)) next = lane;
        }

        return next;
    }

    private (int Operations, int Commands) TotalInFlight()
    {
        (int operations, int commands) = (0, 0);
        foreach (Lane lane in _lanes) (operations, commands) = (operations + lane.InFlight.Count, commands + lane.InFlight.Commands);
        return (operations, commands);
    }

    /// <summary>
    /// Whether a state machine's window has room for another operation. The window is at least 1. With the defaults and three members, it is
    /// 2 s / 4 / 3 / 5 ms = 33 for commands of 5 ms, and can reach its maximum for commands of 0.18 ms or less. A batch counts with all its
    /// commands: see <see cref="BatchedCommandsMax"/>.
    /// </summary>
    private bool HasCapacity(Lane lane, in Operation next)
    {
        int inFlight = lane.InFlight.Count;
        if (inFlight == 0) return true;
        int window = Math.Min(_windowMax, Math.Max(Share, lane.Cost.Use.Count));
        int commands = lane.InFlight.Commands + next.Commands;
        if (inFlight >= window || commands > Math.Max(window, window * BatchedCommandsMax / _windowMax)) return false;
        if (!lane.Cost.IsKnown && commands > InitialWindow) return false;
        (int Operations, int Commands) total = TotalInFlight();
        if (commands > InitialWindow && (total.Operations >= _totalMax || total.Commands + next.Commands > BatchedCommandsMax)) return false;
        long timeout = Math.Min(options.ForwardTimeout.Ticks, (next.Deadline - next.SubmittedAt).Ticks);
        return commands * lane.Cost.Mean.Ticks * Members * TimeoutDivisor <= timeout;
    }

    /// <summary>
    /// Whether an operation would wait for more than half of its timeout. Waiting for a leader is not a sign of overload, so only the time since a leader
    /// became known counts.
    /// </summary>
    private bool IsLate(in Operation operation, MachineCost cost, int ahead, TimeSpan now)
    {
        if (_leaderSince is not { } since || now >= operation.Deadline) return now >= operation.Deadline;
        TimeSpan from = since > operation.SubmittedAt ? since : operation.SubmittedAt;
        return (now - from).Ticks + (ahead * cost.Median.Ticks) > (operation.Deadline - from).Ticks / 2;
    }

    private void Sweep(TimeSpan now)
    {
        _sweepAt = TimeSpan.MaxValue;
        foreach (Lane lane in _lanes)
        {
            for (int left = lane.Waiting.Count, ahead = 0; left > 0; left--)
            {
                Operation operation = Dequeue(lane);
                if (IsLate(operation, lane.Cost, ahead, now))
                {
                    reject(operation.Token, _leaderSince is null ? Rejection.NoLeader : Rejection.SlowMachine(lane.Cost.Name));
                    continue;
                }

                Enqueue(lane, operation);
                ScheduleSweep(operation, now);
                ahead += operation.Commands;
            }
        }
    }

    private void ScheduleSweep(in Operation operation, TimeSpan now) =>
        _sweepAt = new TimeSpan(Math.Min(_sweepAt.Ticks, Math.Min(operation.Deadline.Ticks, (now + sweepInterval).Ticks)));

    private void Start(Lane lane, in Operation operation, TimeSpan now) =>
        session.SubmitFenced(operation.Token, operation.Command, operation.Deadline, operation.Fence, now, lane.InFlight.For(operation.Commands));

    private void Enqueue(Lane lane, in Operation operation)
    {
        lane.Waiting.Enqueue(operation);
        lane.WaitingCommands += operation.Commands;
        _waitingCount++;
        _waitingBytes += operation.Command.Length;
    }

    private Operation Dequeue(Lane lane)
    {
        Operation operation = lane.Waiting.Dequeue();
        lane.WaitingCommands -= operation.Commands;
        _waitingCount--;
        _waitingBytes -= operation.Command.Length;
        return operation;
    }

    private Lane LaneOf(MachineCost cost)
    {
        foreach (Lane lane in _lanes)
        {
            if (lane.Cost == cost) return lane;
        }

        _lanes.Add(new Lane(cost));
        return _lanes[^1];
    }

    /// <summary>The operations of one state machine. Each state machine has its own queue, so that a slow one does not delay the others here.</summary>
    private sealed class Lane(MachineCost cost)
    {
        public MachineCost Cost => cost;

        public Queue<Operation> Waiting { get; } = new();

        /// <summary>The number of commands in <see cref="Waiting"/>. A batch has several.</summary>
        public int WaitingCommands { get; set; }

        public OperationCounter InFlight { get; } = new();
    }

    private readonly record struct Operation(ulong Token, CommandBuffer Command, int Commands, TimeSpan SubmittedAt, TimeSpan Deadline, long Fence);
}
