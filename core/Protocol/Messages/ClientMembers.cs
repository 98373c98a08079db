using DEngine.Protocol.Identity;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Messages;

/// <summary>Sent by a native client to any node, to request a <see cref="ClientMembers"/> message now and after every change.</summary>
internal readonly record struct ClientWatchMembers : IMessage<ClientWatchMembers>
{
    public static MessageKind Kind => MessageKind.ClientWatchMembers;

    public static ClientWatchMembers Read(ref BodyReader body) => default;

    public void Write(ref BodyWriter body)
    {
    }
}

/// <summary>Sent by a node to a native client, to list the committed members that serve requests.</summary>
/// <param name="Members">At most <see cref="CountMax"/>.</param>
internal readonly record struct ClientMembers(IReadOnlyList<MemberEndpoint> Members) : IMessage<ClientMembers>
{
    /// <summary>The maximum number of members in the list. A client does not need more endpoints than this.</summary>
    public const int CountMax = 16;

    public static MessageKind Kind => MessageKind.ClientMembers;

    public static int ExtraBytesMax => CountMax * (sizeof(ulong) + sizeof(ushort) + BodyReader.AddressBytesMax);

    public static ClientMembers Read(ref BodyReader body)
    {
        var members = new MemberEndpoint[body.Byte()];
        for (int i = 0; i < members.Length; i++) members[i] = new MemberEndpoint(body.Identity(), body.Address() ?? "");
        body.Require(members.Length <= CountMax && Array.TrueForAll(members, member => !member.Directory.IsNone));
        return new ClientMembers(members);
    }

    public void Write(ref BodyWriter body)
    {
        body.Byte((byte)Members.Count);
        foreach (MemberEndpoint member in Members) body.Identity(member.Directory).Address(member.Address);
    }

    public bool Equals(ClientMembers other) => Members.SequenceEqual(other.Members);

    public override int GetHashCode() => Members.Count;

    public override string ToString() => string.Join(", ", Members);
}

/// <summary>The endpoint at which a client can reach a member.</summary>
/// <param name="Directory">
/// The directory identity that the member must report in its handshake, or None to accept any node. It is needed because, from the client's side, the address
/// may lead to a different cluster.
/// </param>
/// <param name="Address">HOST:PORT.</param>
internal readonly record struct MemberEndpoint(NodeIdentity Directory, string Address);
