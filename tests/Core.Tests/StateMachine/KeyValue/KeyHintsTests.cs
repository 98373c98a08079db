using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.KeyValue;

public sealed class KeyHintsTests
{
    private const int Keys = 600;

    /// <summary>The tree grows and shrinks by turns, so that leaves are split, shared and merged while readers keep older views.</summary>
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void Each_view_gives_the_records_that_it_had_and_the_newest_needs_hardly_a_descent(ulong seed)
    {
        var random = new DeterministicRandom(seed);
        var tree = new KeyValueTree(new NodeFill(8)) { HasHints = true };
        long[] revisions = new long[Keys];
        Queue<(TreeView View, long[] Revisions)> held = [];
        long revision = 0, live = 0, hinted = 0;
        for (int run = 0; run < 120; run++)
        {
            for (int step = 0; step < 50; step++)
            {
                int key = (int)random.Next(Keys);
                revisions[key] = random.Chance(run / 30 % 2 == 0 ? 0.9 : 0.15) ? ++revision : 0;
                if (revisions[key] == 0) tree.Remove(KeyOf(key));
                else tree.Put(KeyOf(key), [], revision);
            }

            TreeView newest = tree.Freeze(revision);
            tree.OnPublished(newest, isPreviousHeld: true);
            held.Enqueue((newest, [.. revisions]));
            if (held.Count > 4) held.Dequeue();
            foreach ((TreeView view, long[] expected) in held)
                Assert.Equal(expected, Enumerable.Range(0, Keys).Select(key => TreeReader.Find(view, KeyOf(key))?.ModifyRevision ?? 0));
            live += tree.Count;
            hinted += Enumerable.Range(0, Keys).Count(key => newest.Hints!.Find<NoSteps>(newest, KeyOf(key)) is not null);
        }

        Assert.InRange(hinted, live * 9 / 10, live);
    }

    [Fact]
    public void A_queue_whose_keys_never_return_keeps_its_hints()
    {
        const int Length = 100, Puts = 20_000;
        var tree = new KeyValueTree(new NodeFill(8)) { HasHints = true };
        for (int key = 0; key < Puts; key++)
        {
            tree.Put(KeyOf(key), [], key + 1);
            if (key >= Length) tree.Remove(KeyOf(key - Length));
        }

        TreeView view = tree.Freeze(Puts);
        Assert.InRange(Enumerable.Range(Puts - Length, Length).Count(key => view.Hints!.Find<NoSteps>(view, KeyOf(key)) is not null), Length * 9 / 10, Length);
    }

    private static byte[] KeyOf(int number) => System.Text.Encoding.ASCII.GetBytes($"key-{number:00000}");
}
