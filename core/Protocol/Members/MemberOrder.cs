using System.ComponentModel;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Members;

/// <summary>What an order asks for. On the wire: never renumber.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum OrderKind : byte
{
    /// <summary>An operator adds a node as a learner, or gives a member its new address.</summary>
    Join = 1,

    /// <summary>A node asks to be added as a learner. Refused if it has been removed.</summary>
    JoinSelf = 2,

    /// <summary>Learners become voters and members leave, in one change.</summary>
    Change = 3,

    /// <summary>The node is to lead.</summary>
    Transfer = 4,

    /// <summary>Any other voter is to lead in place of the node.</summary>
    StepDown = 5,
}

/// <summary>What the members, or their leader, are to become. It names a state and not a step, so it may be given again. Immutable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MemberOrder
{
    /// <summary>So many nodes may be promoted in one order, and as many removed.</summary>
    public const int NodesMax = 16;

    internal const int BytesMax = BodyReader.AddressBytesMax + (2 * NodesMax * sizeof(uint));

    private readonly NodeId[] _promoted;
    private readonly NodeId[] _removed;

    private MemberOrder(OrderKind kind, NodeId node, string? address, NodeId[] promoted, NodeId[] removed) =>
        (Kind, Node, Address, _promoted, _removed) = (kind, node, address, promoted, removed);

    /// <summary>What it asks for.</summary>
    public OrderKind Kind { get; }

    /// <summary>The node that joins, is to lead, or is to step down.</summary>
    public NodeId Node { get; }

    /// <summary>Where the node that joins is reached; null: where it says.</summary>
    public string? Address { get; }

    /// <summary>Learners that become voters.</summary>
    public ReadOnlySpan<NodeId> Promoted => _promoted;

    /// <summary>Members that leave.</summary>
    public ReadOnlySpan<NodeId> Removed => _removed;

    /// <summary>It names the nodes that its kind needs, none of them twice, and not too many.</summary>
    public bool IsWellFormed
    {
        get
        {
            NodeId[] named = [.. _promoted, .. _removed];
            if (Kind != OrderKind.Change) return named.Length == 0 && (!Node.IsNone || Kind == OrderKind.StepDown);
            return Math.Max(_promoted.Length, _removed.Length) is > 0 and <= NodesMax && !named.Contains(NodeId.None)
                && named.Distinct().Count() == named.Length;
        }
    }

    /// <inheritdoc cref="OrderKind.Join"/>
    public static MemberOrder Join(NodeId node, string? address) => new(OrderKind.Join, node, address, [], []);

    /// <inheritdoc cref="OrderKind.JoinSelf"/>
    public static MemberOrder JoinSelf(NodeId node, string address) => new(OrderKind.JoinSelf, node, address, [], []);

    /// <inheritdoc cref="OrderKind.Change"/>
    public static MemberOrder Change(IEnumerable<NodeId> promoted, IEnumerable<NodeId> removed) =>
        new(OrderKind.Change, NodeId.None, null, [.. promoted], [.. removed]);

    /// <inheritdoc cref="OrderKind.Transfer"/>
    public static MemberOrder Transfer(NodeId node) => new(OrderKind.Transfer, node, null, [], []);

    /// <inheritdoc cref="OrderKind.StepDown"/>
    /// <param name="leader">None: the first leader that answers.</param>
    public static MemberOrder StepDown(NodeId leader) => new(OrderKind.StepDown, leader, null, [], []);

    public bool Equals(MemberOrder? other) =>
        other is not null && (Kind, Node, Address) == (other.Kind, other.Node, other.Address) && Promoted.SequenceEqual(other.Promoted)
        && Removed.SequenceEqual(other.Removed);

    public override int GetHashCode() => ((int)Node.Value * 31) + (int)Kind;

    public override string ToString() => Kind == OrderKind.Change
        ? string.Join(' ', _promoted.Select(node => $"+{node}").Concat(_removed.Select(node => $"-{node}")))
        : $"{Kind} {Node} {Address}".TrimEnd();

    internal static MemberOrder Read(ref BodyReader body)
    {
        var order = new MemberOrder(body.Enum<OrderKind>(), new NodeId(body.UInt32()), body.Address(), body.Nodes(), body.Nodes());
        body.Require(order.IsWellFormed);
        return order;
    }

    internal void Write(ref BodyWriter body) => body.Byte((byte)Kind).UInt32(Node.Value).Address(Address).Nodes(_promoted).Nodes(_removed);
}
