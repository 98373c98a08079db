using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Members;

/// <summary>The kind of an admin request. The values are sent on the wire, and must never change.</summary>
internal enum AdminRequestKind : byte
{
    /// <summary>An operator adds a node as a learner, or gives a member its new address.</summary>
    Join = 1,

    /// <summary>A node asks to be added as a learner. The request is rejected if the node has been removed.</summary>
    JoinSelf = 2,

    /// <summary>Promotes learners to voters and removes members, in a single membership change.</summary>
    Change = 3,

    /// <summary>Transfers leadership to the node.</summary>
    Transfer = 4,

    /// <summary>Transfers leadership from the node to any other voter.</summary>
    StepDown = 5,
}

/// <summary>
/// An admin request to change the membership or the leader. It describes the desired state instead of a step, so it is safe to retry. Immutable.
/// </summary>
internal sealed record AdminRequest
{
    /// <summary>The maximum number of nodes that one request may promote, and also the maximum number that it may remove.</summary>
    public const int NodesMax = 16;

    internal const int BytesMax = BodyReader.AddressBytesMax + (2 * NodesMax * sizeof(uint));

    private readonly NodeId[] _promoted;
    private readonly NodeId[] _removed;

    private AdminRequest(AdminRequestKind kind, NodeId node, string? address, NodeId[] promoted, NodeId[] removed) =>
        (Kind, Node, Address, _promoted, _removed) = (kind, node, address, promoted, removed);

    /// <summary>The kind of change that is requested.</summary>
    public AdminRequestKind Kind { get; }

    /// <summary>The node that should join, become the leader or step down.</summary>
    public NodeId Node { get; }

    /// <summary>The address of the joining node, or null to use the address that the node itself reports.</summary>
    public string? Address { get; }

    /// <summary>The learners to promote to voters.</summary>
    public ReadOnlySpan<NodeId> Promoted => _promoted;

    /// <summary>The members to remove.</summary>
    public ReadOnlySpan<NodeId> Removed => _removed;

    /// <summary>Whether the request names the nodes that its kind requires, without duplicates and within <see cref="NodesMax"/>.</summary>
    public bool IsWellFormed
    {
        get
        {
            NodeId[] named = [.. _promoted, .. _removed];
            if (Kind != AdminRequestKind.Change) return named.Length == 0 && (!Node.IsNone || Kind == AdminRequestKind.StepDown);
            return Math.Max(_promoted.Length, _removed.Length) is > 0 and <= NodesMax && !named.Contains(NodeId.None)
                && named.Distinct().Count() == named.Length;
        }
    }

    /// <inheritdoc cref="AdminRequestKind.Join"/>
    public static AdminRequest Join(NodeId node, string? address) => new(AdminRequestKind.Join, node, address, [], []);

    /// <inheritdoc cref="AdminRequestKind.JoinSelf"/>
    public static AdminRequest JoinSelf(NodeId node, string address) => new(AdminRequestKind.JoinSelf, node, address, [], []);

    /// <inheritdoc cref="AdminRequestKind.Change"/>
    public static AdminRequest Change(IEnumerable<NodeId> promoted, IEnumerable<NodeId> removed) =>
        new(AdminRequestKind.Change, NodeId.None, null, [.. promoted], [.. removed]);

    /// <inheritdoc cref="AdminRequestKind.Transfer"/>
    public static AdminRequest Transfer(NodeId node) => new(AdminRequestKind.Transfer, node, null, [], []);

    /// <inheritdoc cref="AdminRequestKind.StepDown"/>
    /// <param name="leader">The leader that should step down, or None for the first leader that responds.</param>
    public static AdminRequest StepDown(NodeId leader) => new(AdminRequestKind.StepDown, leader, null, [], []);

    public bool Equals(AdminRequest? other) =>
        other is not null && (Kind, Node, Address) == (other.Kind, other.Node, other.Address) && Promoted.SequenceEqual(other.Promoted)
        && Removed.SequenceEqual(other.Removed);

    public override int GetHashCode() => ((int)Node.Value * 31) + (int)Kind;

    public override string ToString() => Kind == AdminRequestKind.Change
        ? string.Join(' ', _promoted.Select(node => $"+{node}").Concat(_removed.Select(node => $"-{node}")))
        : $"{Kind} {Node} {Address}".TrimEnd();

    internal static AdminRequest Read(ref BodyReader body)
    {
        var adminRequest = new AdminRequest(body.Enum<AdminRequestKind>(), new NodeId(body.UInt32()), body.Address(), body.Nodes(), body.Nodes());
        body.Require(adminRequest.IsWellFormed);
        return adminRequest;
    }

    internal void Write(ref BodyWriter body) => body.Byte((byte)Kind).UInt32(Node.Value).Address(Address).Nodes(_promoted).Nodes(_removed);
}
