using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Trials.Members;

namespace DEngine.Simulation.Trials.StateMachines;

/// <summary>
/// What the store's tree costs, and its own checks: how full its leaves are, what it copies, and that disorder in it or of its caller is noticed.
/// </summary>
internal static class TreeTrial
{
    private const int Calls = 6;

    public static void Run(DeterministicRandom random)
    {
        var dice = new Dice(random.NextUInt64());
        int slots = 4 * dice.Between(1, 4);
        Run(dice, slots, slots);
        TryOrder(dice);
    }

    /// <param name="dice">For all steps.</param>
    /// <param name="slots">Of a node.</param>
    /// <param name="promisedSlots">The same, but in tests.</param>
    public static void Run(Dice dice, int slots, int promisedSlots)
    {
        var tree = new KeyValueTree(new NodeFill(slots));
        var fill = new NodeFill(promisedSlots);
        (int count, bool ascends) = (dice.Between(1, 120), dice.OneIn(2));
        for (int i = 0; i < count; i++)
        {
            tree.Put(Key(i), [], revision: 1, out _);
            if (dice.OneIn(8)) tree.Freeze();
        }

        List<TreeNode> level = [tree.Root];
        int levels = 1;
        for (; level[0] is BranchNode; levels++) level = [.. level.SelectMany(node => ((BranchNode)node).Children.ToArray())];
        int least = ascends ? fill.CountMax * 3 / 4 : fill.CountMax / 2;
        Expect(level.SkipLast(1).All(leaf => leaf.Count >= least), $"has a leaf with fewer than {least} of {fill.CountMax} records");
        Expect(TreeValidator.Validate(tree.Root, count, fill) == levels, "is wrong about its levels");

        // A snapshot may bring a key twice.
        var record = KeyValueRecord.Create(dice.OneIn(3) ? ((LeafNode)level[0]).LowerBound : Key(dice.Next(count)), [1], revision: 2);
        tree.Freeze();
        tree.Add(record);
        Expect(tree.Count == count && tree.Find(record.KeyBytes) == record, "keeps the older of two records of a key");
        (TreeNode root, bool isFull) = (tree.Root, tree.Root.Count == fill.CountMax);
        tree.Add(record);
        Expect(isFull || tree.Root == root, "copies a node that no reader can see");

        TreeNode spoilt = tree.Root;
        while (spoilt is BranchNode branch) spoilt = branch.Children[dice.Next(branch.Count)];
        if (spoilt.Count < 2) return;
        ((LeafNode)spoilt).Replace(0, ((LeafNode)spoilt).Records[1]);
        Expect(DiceDraws.Thrown<InvariantViolationException>(() => TreeValidator.Validate(tree.Root, count, fill)) is not null, "is valid with a key twice");

        byte[] Key(int i) => [(byte)(ascends ? i : 255 - i)];
    }

    /// <summary>A store stops a caller that goes back, but for a restore.</summary>
    private static void TryOrder(Dice dice)
    {
        var store = new KeyValueStore();
        long last = 0;
        for (int call = 0; call < Calls; call++)
        {
            (long index, int kind) = (Math.Max(0, last + dice.Between(-1, 4)), dice.Next(5));
            bool isStopped = DiceDraws.Thrown<InvariantViolationException>(() =>
            {
                if (kind == 0) store.Restore(store.BeginRestore(), index);
                else if (kind < 3) store.Publish(index);
                else store.Apply(new ApplyContext(index), [], new StrictWriter());
            }) is not null;
            Expect(isStopped == (kind > 0 && index < last + (kind < 3 ? 0 : 1)), $"is wrong about a call for index {index} after {last}");
            if (isStopped) return;
            last = index;
        }
    }

    private static void Expect(bool holds, string what)
    {
        if (!holds) throw new ViolationException($"STORE the tree {what}");
    }
}
