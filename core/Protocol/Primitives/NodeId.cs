namespace DEngine.Protocol.Primitives;

/// <summary>Identifies a node for the lifetime of its data directory.</summary>
/// <param name="Value">The node ID, at least 1. The value 0 means no node.</param>
public readonly record struct NodeId(uint Value) : IComparable<NodeId>
{
    /// <summary>Gets the value that means no node, as when no vote was cast or no leader is known.</summary>
    public static NodeId None => default;

    /// <summary>Gets whether this value is <see cref="None"/>.</summary>
    public bool IsNone => Value == 0;

    /// <inheritdoc/>
    public int CompareTo(NodeId other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => IsNone ? "none" : $"n{Value}";

    /// <summary>Returns whether the left node ID is less than the right one.</summary>
    public static bool operator <(NodeId left, NodeId right) => left.Value < right.Value;

    /// <summary>Returns whether the left node ID is less than or equal to the right one.</summary>
    public static bool operator <=(NodeId left, NodeId right) => left.Value <= right.Value;

    /// <summary>Returns whether the left node ID is greater than the right one.</summary>
    public static bool operator >(NodeId left, NodeId right) => left.Value > right.Value;

    /// <summary>Returns whether the left node ID is greater than or equal to the right one.</summary>
    public static bool operator >=(NodeId left, NodeId right) => left.Value >= right.Value;
}
