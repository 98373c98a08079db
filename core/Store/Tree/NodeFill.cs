using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>How full the nodes of a tree may be. <see cref="TreeNode"/> gives the reasons for the proportions.</summary>
/// <param name="CountMax">A multiple of 4, up to <see cref="TreeNode.Capacity"/>. The simulator makes it small, so that a few keys make a deep tree.</param>
internal readonly record struct NodeFill(int CountMax)
{
    internal static NodeFill Default => new(TreeNode.Capacity);

    /// <summary>Of the store that has the tree. They go wherever this goes, for each store and its copies need both.</summary>
    internal StepLimits Limits { get; init; }

    /// <summary>So small nodes come with small slabs, and with few marks for <see cref="RecentReads"/>.</summary>
    internal int SlabRowsMax => CountMax * CountMax;

    internal int RecentMarks => 8 << int.Log2(SlabRowsMax);

    internal int CountMin => CountMax >> 2;

    internal int MergedCountMax => CountMax - CountMin;
}
