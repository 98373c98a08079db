using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Pacing;

/// <summary>
/// Holds a node's operations for the application's state machines back, in front of its session. An entry in the log cannot be refused any more, and its cost is
/// known only once it is applied. So each member has a few operations under way for each state machine, and the others wait here in order, where a refusal is
/// still certain. An operation waits for half of its time at most, and is refused as soon as the measured cost says that it would wait longer.
/// </summary>
/// <param name="raft">Says who leads, and how many members there are.</param>
/// <param name="session">Takes the operations whose turn has come.</param>
/// <param name="options">Limits.</param>
/// <param name="sweepInterval">How often the waiting operations are judged by the newest costs.</param>
/// <param name="refuse">Answers an operation that never reached the session.</param>
internal sealed class OperationBacklog(
    RaftNode raft, SessionClient session, NodeOptions options, TimeSpan sweepInterval, Action<ulong, Refusal> refuse)
{
    /// <summary>Under way at all members together, however quick the commands have been: the next ones may be slow. 768 of 5 ms take 3.84 s.</summary>
    private const int ClusterWindowMax = 768;

    /// <summary>Under way at one member while the cost is not known.</summary>
    private const int FirstWindow = 8;

    /// <summary>What all members have under way is applied within this part of a request's time.</summary>
    private const int PatienceShare = 4;

    private readonly List<Lane> _lanes = [];
    private readonly Dictionary<ulong, Lane> _underWay = [];
    private readonly Dictionary<ulong, Operation> _waiting = [];
    private long _waitingBytes;
    private TimeSpan _sweepAt = TimeSpan.MaxValue;
    private TimeSpan? _leaderSince;
    private bool _hasFreePlace;

    /// <summary>When <see cref="Tick"/> next has something to do; null: nothing waits.</summary>
    public TimeSpan? NextDeadline => _waiting.Count == 0 ? null : _hasFreePlace ? TimeSpan.Zero : _sweepAt;

    /// <summary>A small cluster may grow, and a single node's log must stay short too.</summary>
    private int Members => Math.Max(3, raft.Membership.Members.Length);

    public void Submit(ulong token, CommandBuffer command, TimeSpan deadline, long fence, MachineCost cost, TimeSpan now)
    {
        Lane lane = LaneOf(cost);
        var operation = new Operation(token, command, now, deadline, fence);
        if (lane.Waiting.Count == 0 && HasPlace(lane, operation))
        {
            Start(lane, operation, now);
        }
        else if (IsFull(command.Length) || (_leaderSince is not null && IsLate(operation, cost.Median * lane.Waiting.Count, now)))
        {
            refuse(token, IsFull(command.Length) ? Refusal.TooManyWrites : Refusal.SlowMachine(cost.Name));
        }
        else
        {
            lane.Waiting.Enqueue(operation);
            _waiting.Add(token, operation);
            _waitingBytes += command.Length;
            SweepBy(operation, now);
        }
    }

    /// <returns>False: the operation does not wait here.</returns>
    public bool TryCancel(ulong token)
    {
        if (!_waiting.TryGetValue(token, out Operation? operation)) return false;
        Refuse(operation, Refusal.NoLeader);
        return true;
    }

    /// <summary>The session has answered an operation, which need not have come through here.</summary>
    public void OnCompleted(ulong token)
    {
        if (_underWay.Count == 0 || !_underWay.Remove(token, out Lane? lane)) return;
        lane.UnderWay--;
        _hasFreePlace = true;
    }

    public void Tick(TimeSpan now)
    {
        _leaderSince = raft.Leader.IsNone ? null : _leaderSince ?? now;
        if (now >= _sweepAt) Sweep(now);
        foreach (Lane lane in _lanes)
        {
            while (lane.Waiting.TryPeek(out Operation? next) && (next.HasLeft || HasPlace(lane, next)))
            {
                lane.Waiting.Dequeue();
                if (next.HasLeft) continue;
                Remove(next);
                Start(lane, next, now);
            }
        }

        _hasFreePlace = false;
    }

    /// <summary>Refuses all that wait.</summary>
    public void Stop()
    {
        foreach (Lane lane in _lanes)
        {
            while (lane.Waiting.TryDequeue(out Operation? operation))
            {
                if (!operation.HasLeft) Refuse(operation, Refusal.NoLeader);
            }
        }
    }

    private bool IsFull(int bytes) =>
        session.Count + _waiting.Count >= options.OwnSession.OperationsMax || session.Bytes + _waitingBytes + bytes > options.OwnSession.OperationBytesMax;

    /// <summary>With the defaults, three members and commands of 5 ms: 2 s / 4 / 3 / 5 ms = 33 places. There is always one.</summary>
    private bool HasPlace(Lane lane, Operation next)
    {
        if (lane.UnderWay == 0) return true;
        if (lane.UnderWay >= (lane.Cost.IsKnown ? ClusterWindowMax / Members : FirstWindow)) return false;
        long patience = Math.Min(options.ForwardTimeout.Ticks, (next.Deadline - next.SubmittedAt).Ticks);
        return (lane.UnderWay + 1) * lane.Cost.Mean.Ticks <= patience / PatienceShare / Members;
    }

    /// <summary>Time without a leader is no sign of a backlog: the half is of what is left when one is known.</summary>
    private bool IsLate(Operation operation, TimeSpan furtherWait, TimeSpan now)
    {
        if (_leaderSince is not { } since || now >= operation.Deadline) return now >= operation.Deadline;
        TimeSpan from = since > operation.SubmittedAt ? since : operation.SubmittedAt;
        return now + furtherWait - from > (operation.Deadline - from) / 2;
    }

    private void Sweep(TimeSpan now)
    {
        _sweepAt = TimeSpan.MaxValue;
        foreach (Lane lane in _lanes)
        {
            TimeSpan ahead = TimeSpan.Zero;
            for (int left = lane.Waiting.Count; left > 0; left--)
            {
                Operation operation = lane.Waiting.Dequeue();
                if (operation.HasLeft) continue;
                if (IsLate(operation, ahead, now))
                {
                    Refuse(operation, _leaderSince is null ? Refusal.NoLeader : Refusal.SlowMachine(lane.Cost.Name));
                    continue;
                }

                lane.Waiting.Enqueue(operation);
                ahead += lane.Cost.Median;
                SweepBy(operation, now);
            }
        }
    }

    private void SweepBy(Operation operation, TimeSpan now) =>
        _sweepAt = new TimeSpan(Math.Min(_sweepAt.Ticks, Math.Min(operation.Deadline.Ticks, (now + sweepInterval).Ticks)));

    private void Start(Lane lane, Operation operation, TimeSpan now)
    {
        lane.UnderWay++;
        _underWay.Add(operation.Token, lane);
        session.SubmitFenced(operation.Token, operation.Command, operation.Deadline, operation.Fence, now);
    }

    private void Refuse(Operation operation, Refusal refusal)
    {
        Remove(operation);
        refuse(operation.Token, refusal);
    }

    private void Remove(Operation operation)
    {
        operation.HasLeft = true;
        _waiting.Remove(operation.Token);
        _waitingBytes -= operation.Command.Length;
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

    /// <summary>The operations of one state machine. A slow one does not make the others wait here.</summary>
    private sealed class Lane(MachineCost cost)
    {
        public MachineCost Cost => cost;

        public Queue<Operation> Waiting { get; } = new();

        public int UnderWay { get; set; }
    }

    private sealed record Operation(ulong Token, CommandBuffer Command, TimeSpan SubmittedAt, TimeSpan Deadline, long Fence)
    {
        /// <summary>A cancelled one stays in its queue until the next sweep.</summary>
        public bool HasLeft { get; set; }
    }
}
