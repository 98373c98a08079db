using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Users and roles: see <see cref="AccessControl"/>.</summary>
public sealed partial class Node
{
    private (LogPosition Last, AccessState State) _foreseen = (LogPosition.Origin, AccessState.Blank);

    internal AccessControl Access => _applier.Access;

    /// <summary>
    /// The users that decide on administration. A node without a leader may hold the entry that turns authentication on, and not know that it is committed. Then
    /// the last users in its log that required a login count. A later entry that turns authentication off does not, for it may be a repeat that is never applied.
    /// </summary>
    internal AccessState ForeseeAccess()
    {
        if (Access.State.IsEnabled || Store is null || AppliedIndex >= _raft.Log.LastIndex) return Access.State;
        if (_foreseen.Last == _raft.Log.Last) return _foreseen.State;
        var ahead = new AccessControl(store: null) { State = Access.State };
        AccessState required = Access.State;
        for (long index = Math.Max(AppliedIndex + 1, _raft.Log.FirstIndex); index <= _raft.Log.LastIndex; index++)
        {
            ref readonly Entry entry = ref _raft.Log[index];
            if (entry.Kind != EntryKind.Command || entry.Stamp.Level < FeatureLevel.Second || !SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope)) continue;
            ReadOnlySpan<byte> command = envelope.Command;
            var caller = CallerMark.Take(ref command);
            if (AccessCommand.IsIn(command)) ahead.TryAnswer(index, caller, command, new ArrayBufferWriter<byte>());
            if (ahead.State.IsEnabled) required = ahead.State;
        }

        _foreseen = (_raft.Log.Last, required);
        return required;
    }

    /// <summary>The node that takes an operator's order checks the login. A witness, or a node that has not caught up, knows no users and has let anyone in.</summary>
    internal OrderResponse ServeOrder(NodeId from, OrderRequest request, TimeSpan now) =>
        _raft.IsLeader && Access.State.IsEnabled && request.Order.Kind != OrderKind.JoinSelf && (!request.IsChecked || _raft.Membership.Find(from) is null)
            ? new OrderResponse(request.Id, 0, new OrderAnswer(OrderStatus.Unchecked, from))
            : _orderServer.Serve(request, now);

    /// <summary>No session remembers that an unchecked command was refused, so another copy of its frame could be applied once authentication is off (X4).</summary>
    private bool IsRefusalOfOneCopy(ApplyStatus status, in Proposal proposal) => status == ApplyStatus.Malformed && Access.State.IsEnabled
        && proposal.Target.Route == ReplyRoute.Peer && !_copies.TryBarBehind(proposal.Position.Index, proposal.Target.Peer, proposal.Target.Id);
}
