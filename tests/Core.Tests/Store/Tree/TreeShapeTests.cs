using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.KeyValue;

/// <summary>
/// Tests how full the tree nodes are, which no reply shows. Here a node has 2 to 8 slots, and two nodes merge if they total at most 6.
/// </summary>
public sealed class TreeShapeTests
{
    private static readonly NodeFill Fill = new(8);

    private readonly VersionedKeys _keys = new(Fill, MemoryValues.Instance);

    private KeyValueTree Tree => _keys.Live;

    private int[] Leaves => [.. ((BranchNode)Tree.Root).Children.ToArray().Select(leaf => leaf.Count)];

    [Fact]
    public void Ascending_keys_leave_nodes_three_quarters_full_and_any_other_node_is_split_in_halves()
    {
        PutTens(15);
        Assert.Equal([6, 6, 3], Leaves);
        foreach (byte key in (byte[])[11, 12, 13]) _keys.Put([key], 1);
        Assert.Equal([5, 4, 6, 3], Leaves);
    }

    /// <summary>
    /// The writer modifies a node in place if the node has the writer's current stamp. A node with a future stamp would therefore be modified
    /// later, while readers hold it.
    /// </summary>
    [Fact]
    public void The_halves_of_a_node_have_the_stamp_of_the_writer()
    {
        // Descending, so that no later key is written into the right halves.
        for (byte key = 20; key > 0; key--) _keys.Put([key], 1);
        Assert.All(((BranchNode)Tree.Root).Children.ToArray(), leaf => Assert.Equal(Tree.Root.Stamp, leaf.Stamp));
    }

    [Theory]
    [InlineData(new byte[] { 10, 20, 90, 80 }, new[] { 5, 6, 3 })]
    [InlineData(new byte[] { 10, 90, 80 }, new[] { 3, 3, 6, 3 })]
    public void An_underfull_node_merges_with_its_neighbour_if_together_they_fit_in_three_quarters_and_otherwise_rebalances(byte[] lastRemoved, int[] leaves)
    {
        PutTens(21);
        foreach (byte key in (byte[])[120, 110, 100, .. lastRemoved]) Assert.NotNull(_keys.Delete([key], 1, step: 0));
        Assert.Equal(leaves, Leaves);
        Assert.Equal(2, _keys.Validate());
    }

    [Theory]
    [InlineData(10)]
    [InlineData(20)]
    public void A_version_that_is_added_replaces_the_one_of_its_key(byte key)
    {
        PutTens(2);
        _keys.Put([key], 7);
        Assert.Equal(7, Tree.Find([key])?.ModifyRevision);
        Assert.Equal((2, 2), (Tree.Count, Tree.Root.Count));
    }

    [Fact]
    public void A_node_does_not_keep_its_removed_children_alive()
    {
        var branch = new BranchNode(1);
        WeakReference[] gone = FillAndEmpty(branch);
        GC.Collect();
        Assert.All(gone, reference => Assert.False(reference.IsAlive));
        Assert.Equal(0, branch.Count);
    }

    [Fact]
    public void The_validator_counts_levels_and_finds_each_kind_of_broken_tree()
    {
        Assert.Equal(1, Validate(Leaf(1), 1));
        Assert.Equal(3, Validate(Branch(null, Branch(null, Leaf(1, 2), 3, Leaf(3, 4)), 5, Upper()), 8));
        Broken(Leaf(1, 2), 3, "count");
        Broken(Leaf(2, 1), 2, "keys are in ascending order");
        Broken(Branch(null, Leaf(1), 3, Leaf(3, 4)), 3, "neither underfull nor overfull");
        Broken(Branch(null, Leaf(1, 2), 4, Leaf(3, 4)), 4, "no key is below its separator");
        Broken(Branch(null, Leaf(1, 2), 2, Leaf(3, 4)), 4, "below the next separator");
        Broken(Branch(null, Leaf(1, 2), 5, Upper()), 6, "one depth");
        Broken(Branch(null, Branch(null, Leaf(1, 2), 3, Leaf(3, 6)), 5, Upper()), 8, "below the next separator");

        BranchNode Upper() => Branch([5], Leaf(5, 6), 7, Leaf(7, 8));

        int Validate(TreeNode root, long count) => TreeValidator.Validate(new TreeView(root, _keys.Rows.Table), count, Fill);

        void Broken(TreeNode root, long count, string words) => Assert.Contains(
            words, Assert.Throws<InvariantViolationException>(() => Validate(root, count)).Message, StringComparison.Ordinal);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference[] FillAndEmpty(BranchNode branch)
    {
        branch.Insert(0, [1], Leaf(1));
        WeakReference[] gone = [new(branch.Children[0]), new(branch.Separators[0])];
        branch.DropLast(1);
        return gone;
    }

    private LeafNode Leaf(params byte[] keys)
    {
        var leaf = new LeafNode(1);
        foreach (byte key in keys)
        {
            long address = _keys.Rows.Add(new NewRow([key], [], new RecordMetadata(1, 1, 1, 0), step: 0));
            leaf.Insert(leaf.Count, address, _keys.Rows.Table);
        }

        return leaf;
    }

    private BranchNode Branch(byte[]? bound, TreeNode left, byte separator, TreeNode right)
    {
        var branch = new BranchNode(1);
        branch.Insert(0, bound!, left);
        branch.Insert(1, right is BranchNode ? right.LowerBound(_keys.Rows.Table) : [separator], right);
        return branch;
    }

    private void PutTens(int count)
    {
        for (int i = 1; i <= count; i++) _keys.Put([(byte)(10 * i)], 1);
    }
}
