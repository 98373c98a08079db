using System.ComponentModel;
using DEngine.Core.Members;
using DEngine.Protocol.Messages;

namespace DEngine.Network.Clients;

/// <summary>The members that clients are told of. The loop sets them; any thread reads.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MemberList
{
    private volatile MemberEndpoint[] _current = [];

    /// <summary>Raised on the loop; handlers must not block.</summary>
    internal event Action? Changed;

    internal MemberEndpoint[] Current => _current;

    public void Set(Membership committed)
    {
        MemberEndpoint[] next =
        [
            .. committed.Members.ToArray().Where(member => member is { IsWitness: false, Identity.IsNone: false, Address: not null })
                .OrderBy(member => !member.IsVoter).Take(ClientMembers.CountMax).Select(member => new MemberEndpoint(member.Identity, member.Address!)),
        ];
        if (next.SequenceEqual(_current)) return;
        _current = next;
        Changed?.Invoke();
    }
}
