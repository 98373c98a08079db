using DEngine.Core.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Network.Clients;

/// <summary>The list of members that is sent to clients. The event loop sets it, and any thread may read it.</summary>
internal sealed class MemberList
{
    private volatile MemberEndpoint[] _current = [];

    /// <summary>Raised on the loop; handlers must not block.</summary>
    internal event Action? Changed;

    internal MemberEndpoint[] Current => _current;

    public void Set(Membership committed) => Set(committed, static _ => "");

    /// <param name="committed">The committed membership.</param>
    /// <param name="addressOf">
    /// Returns the configured address of a member, or an empty string. A log that was migrated from 0.1.0-preview has no addresses.
    /// </param>
    /// <param name="except">
    /// This node, while the cluster does not recognize it as a member. It is omitted from the list, which makes its clients switch to another node.
    /// </param>
    internal void Set(Membership committed, Func<NodeId, string> addressOf, NodeId except = default)
    {
        MemberEndpoint[] next =
        [
            .. committed.Members.ToArray().Where(member => member is { IsWitness: false, Identity.IsNone: false } && member.Id != except)
                .OrderBy(member => !member.IsVoter)
                .Select(member => new MemberEndpoint(member.Identity, member.Address ?? addressOf(member.Id)))
                .Where(endpoint => endpoint.Address.Length > 0).Take(ClientMembers.CountMax),
        ];
        if (next.SequenceEqual(_current)) return;
        _current = next;
        Changed?.Invoke();
    }
}
