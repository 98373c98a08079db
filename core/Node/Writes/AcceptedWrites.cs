using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>
/// Holds the node's operations whose session has returned an <see cref="AcceptedReply"/>, until their real reply is known. They have left the session's window,
/// so a slow command delays no other write (U21). The reply normally comes from this node's replica. If that cannot give it, the leader is asked through the
/// log. An operation waits for as long as one of the two is working toward its command.
/// </summary>
/// <param name="set">The node's state machines.</param>
/// <param name="session">Sends the requests to the leader, each under the token of its operation.</param>
/// <param name="replies">Receives the outcomes.</param>
/// <param name="options">The node's timeouts.</param>
internal sealed class AcceptedWrites(StateMachineSet set, SessionClient session, IReplySink replies, NodeOptions options)
{
    /// <summary>The first pause between two requests is the heartbeat interval divided by this number.</summary>
    private const int FirstPauseDivisor = 16, PausesDoubledMax = 8;

    /// <summary>The operations that have no request in flight, in the order of their acceptance.</summary>
    private readonly List<Waiter> _waiting = [];
    private readonly Dictionary<ulong, Waiter> _byToken = [];

    /// <summary>The operations that were canceled in this pass. The session may still accept one, and then forgets its cancellation.</summary>
    private readonly HashSet<ulong> _canceled = [];
    private TimeSpan _checkAt = TimeSpan.MaxValue;
    private int _outcomes;
    private bool _isStopped;

    public TimeSpan? NextDeadline => _waiting.Count == 0 ? null : _outcomes != set.Outcomes ? TimeSpan.Zero : _checkAt;

    /// <returns>False if the operation is in the session or its queue, which must cancel it too.</returns>
    public bool Cancel(ulong token)
    {
        _canceled.Add(token);
        _checkAt = TimeSpan.Zero;
        return _byToken.TryGetValue(token, out Waiter? waiter) && !waiter.IsAsking;
    }

    /// <summary>Handles an outcome from the session, and passes it on unless the operation has to wait.</summary>
    public void OnCompleted(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply, TimeSpan now)
    {
        Waiter? waiter = _byToken.Count == 0 ? null : _byToken.GetValueOrDefault(token);
        if (outcome == OperationOutcome.Applied && AcceptedReply.TryRead(reply, set) is var (replica, position))
        {
            waiter ??= _byToken[token] = new Waiter(token, replica, position, now);
            waiter.IsAsking = false;
            if (waiter.Requests > 0)
                waiter.AskAt = now + (options.Raft.HeartbeatInterval / FirstPauseDivisor * (1 << Math.Min(waiter.Requests, PausesDoubledMax)));
            if (TryComplete(waiter)) return;
            _waiting.Add(waiter);
            Schedule(waiter, now);
        }
        else if (waiter is null || outcome == OperationOutcome.Applied)
        {
            Complete(token, outcome, reply);
        }
        else if (!TryComplete(waiter))
        {
            // Only the request for the reply has failed. The command itself is in the log.
            Complete(token, OperationOutcome.Unknown, default);
        }
    }

    /// <summary>Completes the operations whose reply has come, and asks for those that will not come. Call it after the session and the replicas.</summary>
    public void Tick(TimeSpan now)
    {
        if (_waiting.Count > 0 && (now >= _checkAt || _outcomes != set.Outcomes)) CheckAll(now);
        _outcomes = set.Outcomes;
        _canceled.Clear();
    }

    /// <summary>Completes every waiting operation. Stop the session first.</summary>
    public void Stop(TimeSpan now)
    {
        _isStopped = true;
        CheckAll(now);
        _isStopped = false;
    }

    private void CheckAll(TimeSpan now)
    {
        Waiter[] all = [.. _waiting];
        _waiting.Clear();
        _checkAt = TimeSpan.MaxValue;
        foreach (Waiter waiter in all)
        {
            if (TryComplete(waiter)) continue;
            if (now >= AskTimeOf(waiter))
            {
                Ask(waiter, now);
                continue;
            }

            _waiting.Add(waiter);
            Schedule(waiter, now);
        }
    }

    private bool TryComplete(Waiter waiter)
    {
        if (AcceptedReply.FindOutcome(waiter.Replica, waiter.Position) is { } reply) Complete(waiter.Token, OperationOutcome.Applied, reply);
        else if (_isStopped || _canceled.Contains(waiter.Token)) Complete(waiter.Token, OperationOutcome.Unknown, default);
        else return false;
        return true;
    }

    /// <summary>Returns when to ask the leader. That is never while this node's replica has the command, and late if the entry is on its way.</summary>
    private TimeSpan AskTimeOf(Waiter waiter)
    {
        if (waiter.Replica is not { IsRunning: true, IsProvisional: false } replica) return waiter.AskAt;
        if (set.PublishedIndex >= waiter.Position.Index) return replica.Backlog!.Holds(waiter.Position.Index) ? TimeSpan.MaxValue : waiter.AskAt;
        return waiter.Requests > 0 ? waiter.AskAt : waiter.AskAt + options.Raft.ElectionTimeoutMin;
    }

    private void Schedule(Waiter waiter, TimeSpan now) => _checkAt = new TimeSpan(Math.Min(_checkAt.Ticks, Math.Max(now.Ticks, AskTimeOf(waiter).Ticks)));

    private void Ask(Waiter waiter, TimeSpan now)
    {
        (waiter.IsAsking, waiter.Requests) = (true, waiter.Requests + 1);
        byte[] request = new MachineControl.GetReply(waiter.Replica.Name, waiter.Position).ToBytes();
        session.Submit(waiter.Token, CommandBuffer.Copy(request), now + (3 * options.ForwardTimeout), now);
    }

    private void Complete(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        // The token may be reused, and the next operation must not inherit a cancellation.
        if (_canceled.Count > 0) _canceled.Remove(token);
        if (_byToken.Count > 0) _byToken.Remove(token);
        replies.OnOperationResult(token, outcome, reply);
    }

    private sealed class Waiter(ulong token, Replica replica, LogPosition position, TimeSpan acceptedAt)
    {
        public ulong Token => token;

        public Replica Replica => replica;

        public LogPosition Position => position;

        public TimeSpan AskAt { get; set; } = acceptedAt;

        public int Requests { get; set; }

        public bool IsAsking { get; set; }
    }
}
