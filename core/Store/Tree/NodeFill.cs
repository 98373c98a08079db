using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Specifies how full the nodes of a tree may be. <see cref="TreeNode"/> explains the proportions.</summary>
/// <param name="CountMax">
/// The maximum number of slots in a node: a multiple of 4, up to <see cref="TreeNode.Capacity"/>. The simulator uses a small value, so that a few keys make a
/// deep tree.
/// </param>
internal readonly record struct NodeFill(int CountMax)
{
    internal static NodeFill Default => new(TreeNode.Capacity);

    /// <summary>
    /// The step limits of the store that owns the tree. They are passed along with the fill settings, because each store and its copies need both.
    /// </summary>
    internal StepLimits Limits { get; init; }

    /// <summary>
    /// The maximum number of rows in a slab. It depends on the node size, so small nodes also mean small slabs and a small <see cref="RecentReads"/> cache.
    /// </summary>
    internal int SlabRowsMax => CountMax * CountMax;

    internal int RecentMarks => 8 << int.Log2(SlabRowsMax);

    internal int CountMin => CountMax >> 2;

    internal int MergedCountMax => CountMax - CountMin;
}
