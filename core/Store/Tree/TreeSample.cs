using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Samples a held tree at a cost that does not depend on its size.</summary>
internal static class TreeSample
{
    /// <summary>
    /// Returns the versions in evenly spaced leaves, each with the number of versions that it represents. For example, a descent through branches of 20 and 30
    /// children finds one of 600 leaves, so with 100 descents each version in that leaf represents 6.
    /// </summary>
    internal static IEnumerable<(Row Row, double Weight)> Of(TreeView view, int leaves)
    {
        (LeafNode? last, double weight) = (null, 0);
        for (int descent = 0; descent <= leaves; descent++)
        {
            (LeafNode? leaf, double among) = descent < leaves ? LeafAt(view, (descent + 0.5) / leaves) : default((LeafNode?, double));

            // Consecutive descents may reach the same leaf, whose versions are then returned only once.
            if (leaf != last)
            {
                for (int position = 0; position < (last?.Count ?? 0); position++) yield return (view.Rows[view.Resolve(last![position])], weight);
                (last, weight) = (leaf, 0);
            }

            weight += among / leaves;
        }
    }

    /// <param name="view">A held view.</param>
    /// <param name="place">The relative position in the tree, from 0 at the lowest key up to 1.</param>
    private static (LeafNode Leaf, double Among) LeafAt(TreeView view, double place)
    {
        (TreeNode node, double among) = (view.Root, 1);
        while (node is BranchNode branch)
        {
            int child = Math.Min((int)(place *= branch.Count), branch.Count - 1);
            (node, place, among) = (branch.Children[child], place - child, among * branch.Count);
        }

        LeafNode? leaf = view.Resolve((LeafNode)node);
        Invariant.Holds(leaf is not null, "a tree is held while it is sampled");
        return (leaf, among);
    }
}
