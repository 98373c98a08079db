using System.Runtime.InteropServices;
using DEngine.Core.Nodes;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.EventLoop;

/// <summary>
/// Tracks the callers that are waiting for a response from the node. A token is an index into the table, which avoids hashing and allocation. Use it only on
/// the event loop.
/// </summary>
internal sealed class ReplyTable : IReplySink
{
    private readonly List<Waiter> _waiters = [];
    private readonly Stack<int> _free = new();

    /// <summary>The number of waiting callers.</summary>
    public int Count => _waiters.Count - _free.Count;

    public ulong Add(InboxKind kind, object receiver, ulong id)
    {
        if (_free.TryPop(out int place))
        {
            _waiters[place] = new Waiter(kind, receiver, id);
            return (ulong)place;
        }

        _waiters.Add(new Waiter(kind, receiver, id));
        return (ulong)(_waiters.Count - 1);
    }

    public bool IsWaiting(IOperationReceiver receiver) => _waiters[(int)receiver.Token].Receiver == receiver;

    /// <summary>
    /// Returns the waiting receivers, for use by another thread while the loop is blocked. If the loop resumes during the call, the result may miss a receiver,
    /// and the loop then responds to that receiver itself.
    /// </summary>
    public IEnumerable<object?> PeekReceivers() => CollectionsMarshal.AsSpan(_waiters).ToArray().Select(static waiter => waiter.Receiver);

    public void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
        Waiter waiter = Remove(token);
        ((ICommandReceiver)waiter.Receiver).OnCommandResult(waiter.Id, status, leader, reply);
    }

    public void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply) =>
        ((IOperationReceiver)Remove(token).Receiver).OnOperationResult(outcome, reply);

    public void OnReadResult(ulong token, ReadStatus status, long appliedIndex) => ((IReadReceiver)Remove(token).Receiver).OnReadResult(status);

    /// <summary>Fails every waiting caller, because the loop has ended and no further response will arrive.</summary>
    public void FailAll()
    {
        foreach (ref Waiter waiter in CollectionsMarshal.AsSpan(_waiters))
        {
            if (waiter.Receiver is { } receiver) Fail(waiter.Kind, receiver, waiter.Id, submitted: true);
            waiter = default;
        }

        _waiters.Clear();
        _free.Clear();
    }

    /// <summary>
    /// Fails a request on behalf of a node that has stopped. A request that was submitted may have been applied, and one that was not submitted certainly was
    /// not.
    /// </summary>
    public static void Fail(InboxKind kind, object receiver, ulong id, bool submitted)
    {
        switch (kind)
        {
            case InboxKind.Command:
                ((ICommandReceiver)receiver).OnCommandResult(id, submitted ? CommandStatus.Unknown : CommandStatus.NoLeader, NodeId.None, default);
                break;
            case InboxKind.Operation:
                ((IOperationReceiver)receiver).OnOperationResult(submitted ? OperationOutcome.Unknown : OperationOutcome.NoLeader, default);
                break;
            case InboxKind.Read:
                ((IReadReceiver)receiver).OnReadResult(ReadStatus.Stopping);
                break;
            case InboxKind.PeerFrames:
            case InboxKind.Persisted:
            case InboxKind.Action:
            default:
                Invariant.Broken($"no caller waits for a {kind}");
                break;
        }
    }

    private Waiter Remove(ulong token)
    {
        Invariant.Holds(token < (ulong)_waiters.Count, "a response goes to a waiting caller", token, _waiters.Count);
        Waiter waiter = _waiters[(int)token];
        Invariant.Holds(waiter.Receiver is not null, "each request gets only one response", token, _waiters.Count);
        _waiters[(int)token] = default;
        _free.Push((int)token);
        return waiter;
    }

    private readonly record struct Waiter(InboxKind Kind, object Receiver, ulong Id);
}
