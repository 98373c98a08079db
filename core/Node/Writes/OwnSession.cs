using DEngine.Core.Nodes;
using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Core.Writes;

/// <summary>Submits one attempt at a command.</summary>
internal delegate void SubmitWrite(ReplyTarget target, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now);

/// <summary>
/// The session for callers that have none of their own, such as the embedding application. It drives an <i>operation</i> to completion: it retries the command
/// until the deadline, also with a new leader, and the command is applied at most once. Each attempt takes the same path as any client's write.
/// </summary>
internal sealed class OwnSession : ISessionPort
{
    private readonly RaftNode _raft;
    private readonly ServingCondition _condition;
    private readonly AccessControl _access;
    private readonly MachineTimer _timer;
    private readonly IReplySink _replies;
    private readonly RejectionCounter _rejections;
    private readonly SubmitWrite _submit;
    private readonly SessionClient _session;
    private readonly OperationBacklog _backlog;

    /// <summary>Null unless a state machine has its own thread.</summary>
    private readonly AcceptedWrites? _accepted;
    private TimeSpan _now;

    public OwnSession(
        RaftNode raft, ServingCondition condition, AccessControl access, MachineTimer timer,
        IReplySink replies, RejectionCounter rejections, SubmitWrite submit,
        StateMachineSet? machines, NodeOptions options, ulong seed)
    {
        (_raft, _condition, _access, _timer, _replies, _rejections, _submit) = (raft, condition, access, timer, replies, rejections, submit);
        _session = new SessionClient(options.OwnSession, this, seed) { IsFenceOpen = raft.LeadsIn };
        _backlog = new OperationBacklog(raft, _session, options, timer.Slice, Reject);
        if (machines?.Replicas.ToArray().Any(static replica => replica.Backlog is not null) == true) _accepted = new(machines, _session, replies, options);
    }

    /// <inheritdoc cref="Node.WaitingOperations"/>
    public int WaitingCount => _backlog.WaitingCount;

    /// <summary>When <see cref="Tick"/> next has work to do, or null if no operation is in progress.</summary>
    public TimeSpan? NextDeadline => Deadline.Earlier(Deadline.Earlier(_backlog.NextDeadline, _session.NextDeadline), _accepted?.NextDeadline);

    /// <inheritdoc cref="Node.SubmitFenced"/>
    public void Submit(ulong token, CommandBuffer command, TimeSpan deadline, long fence, TimeSpan now)
    {
        _now = now;
        var classified = ClassifiedCommand.Of(command.Span);
        if (!_condition.ServesAsMember || (fence != 0 && !_raft.LeadsIn(fence))) _replies.OnOperationResult(token, OperationOutcome.NoLeader, default);
        else if (_timer.CostOf(classified) is { } cost) _backlog.Submit(token, command, classified.Count, deadline, fence, cost, now);
        else _session.SubmitFenced(token, command, deadline, fence, now);
    }

    public void Cancel(ulong token)
    {
        if (_accepted?.Cancel(token) != true) _backlog.Cancel(token);
    }

    /// <inheritdoc cref="AcceptedWrites.Tick"/>
    public void CompleteAccepted(TimeSpan now) => _accepted?.Tick(_now = now);

    public void Tick(TimeSpan now)
    {
        _now = now;
        _backlog.ProcessCancellations();
        _session.Tick(now);

        // Waiting here will never help, and another node may serve.
        if (_raft.IsAbandoned) Stop(now);
        _backlog.Tick(now);
    }

    /// <summary>Completes every waiting operation.</summary>
    public void Stop(TimeSpan now)
    {
        _backlog.Stop();
        _session.Stop(now);
        _accepted?.Stop(now);
    }

    public void OnLeaderKnown(TimeSpan now) => _session.OnLeaderKnown(now);

    public void OnResult(ulong attempt, CommandStatus status, ReadOnlySpan<byte> reply, TimeSpan now) => _session.OnResult(attempt, status, reply, _now = now);

    void ISessionPort.Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        if (kind == EntryKind.RegisterSession) payload = _access.Published.IsEnabled ? CallerMark.Trusted.ToArray() : default;
        else if (SessionEnvelope.TryRead(payload.Span, out SessionEnvelope envelope)) _timer.OwnSessionId = envelope.SessionId;
        _submit(ReplyTarget.OwnSession(attempt), kind, payload, now);
    }

    void ISessionPort.Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        _backlog.OnCompleted(operation);
        if (_accepted is null) _replies.OnOperationResult(operation, outcome, reply);
        else _accepted.OnCompleted(operation, outcome, reply, _now);
    }

    private void Reject(ulong token, Rejection rejection)
    {
        bool isOverloaded = rejection.Status == CommandStatus.Overloaded;
        if (isOverloaded) _rejections.Add(CommandStatus.Overloaded, _now);
        _replies.OnOperationResult(token, isOverloaded ? OperationOutcome.Overloaded : OperationOutcome.NoLeader, rejection.At(_raft.Id).Encode());
    }
}
