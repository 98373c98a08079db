using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Checks that a client's request fails only for a reason: it timed out, the leader changed or rejected it, or the node cannot serve it.</summary>
internal sealed class RequestChecker(Node node, NodeOptions options, INetwork network, ReadIndexChecker reads)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly Dictionary<ulong, Request> _open = [];

    /// <summary>Counts the events that may fail pending requests: changes of role, term or leader, and rejections by the leader.</summary>
    private int _disruptions;

    public bool IsStopping { get; set; }

    public void OnDisruption() => _disruptions++;

    /// <summary>
    /// Records a write, or a linearizable or lease read, that is about to be submitted. <paramref name="prefix"/> identifies the state machine that a write is
    /// for.
    /// </summary>
    public void OnAsked(ulong token, bool isRead, TimeSpan now, bool mayUseLease = false, byte[]? prefix = null, UnwrappedCommand command = default)
    {
        _open[token] = new Request(isRead, now, _disruptions, _raft.Term, prefix)
        {
            LeaseOwnerIndex = command.HasEnvelope && StoreCommand.IsGrant(command.Body) ? command.Caller.LoginId : 0,
            OpensAnonymousSession = command.Kind == EntryKind.RegisterSession && !node.Access.Published.IsEnabled,
        };
        if (isRead) reads.OnRead(token, mayUseLease);
    }

    /// <summary>Checks the response to a request. Requests that were not recorded by <see cref="OnAsked"/> are ignored.</summary>
    /// <param name="token">The request's token.</param>
    /// <param name="isFailed">Whether the response says that there is no leader, or that the outcome is unknown.</param>
    /// <param name="now">The current time, by the node's clock.</param>
    public void OnResponded(ulong token, bool isFailed, TimeSpan now)
    {
        if (!_open.Remove(token, out Request request)) return;

        // A new term is reported only at the end of its pass, and a queued write may be rejected before that.
        bool isUpset = request.Disruptions != _disruptions || request.Term != _raft.Term;
        if (!isFailed || isUpset || now - request.Since >= options.ForwardTimeout || !CanServe(request.IsRead)) return;

        // The write may compare a value that is lost.
        if (!request.IsRead && _raft.Resources.IsStateCorrupted) return;

        // The free space in a memory budget, and the user that credentials belong to, cannot be determined until the entries of earlier terms are applied.
        bool needsState = options.Memory is not null || _raft.AuthRequirement.IsRequired;
        if (!request.IsRead && needsState && node.AppliedIndex < _raft.Log.LastIndex && _raft.Log[node.AppliedIndex + 1].Term < _raft.Term) return;

        // A lease counts toward its owner's quota, so a leader cannot admit a grant until it has applied the entry with the caller's credentials.
        if (request.LeaseOwnerIndex > node.AppliedIndex) return;

        // Authentication was enabled while the request was queued, and a session may no longer be opened without credentials (A1).
        if (request.OpensAnonymousSession && node.Access.Published.IsEnabled) return;

        // A state machine rejects commands while it is halted or waiting for an announcement. That justifies only the failure of its own commands.
        if (request.Prefix is { } prefix && node.Machines?.RejectionOf(ClassifiedCommand.Of(prefix), now) is { Status: CommandStatus.NoLeader }) return;
        throw new ViolationException($"WAIT {node.Id} fails a {(request.IsRead ? "read" : "write")}, although it is serving and {_raft.Leader} leads");
    }

    public void OnPass()
    {
        if (node.PendingWrites == 0 && node.PendingWriteBytes != 0)
            throw new ViolationException($"TOLD {node.Id} counts {node.PendingWriteBytes} bytes of pending writes, but no write is pending");
    }

    private bool CanServe(bool isRead)
    {
        if (IsStopping || node.DoubtIndex > 0 || !_raft.IsMember || _raft.IsWitness || _raft.Leader.IsNone) return false;
        if (isRead) return true;
        return _raft.IsLeader ? _raft.TransferTarget.IsNone && node.IsConnectedToQuorum : network.IsConnected(_raft.Leader);
    }

    private readonly record struct Request(bool IsRead, TimeSpan Since, int Disruptions, long Term, byte[]? Prefix)
    {
        /// <summary>The index of the entry with the caller's credentials if the request grants a lease, or 0.</summary>
        public long LeaseOwnerIndex { get; init; }

        public bool OpensAnonymousSession { get; init; }
    }
}
