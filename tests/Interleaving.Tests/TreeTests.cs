using System.Text;
using DEngine.Core.StateMachine.KeyValue;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// The writer replaces slots in tree nodes that readers are traversing, and moves their rows to other slabs (R6).
/// <see cref="ScriptedWriter"/> explains the scripts.
/// </summary>
public sealed class TreeTests(ITestOutputHelper output)
{
    private const int PreemptionsMax = 3;

    /// <summary>The scripts replace addresses in a leaf, leaves in their parent, and both in one run. The last causes a split and a merge.</summary>
    public static TheoryData<string> Scripts => ["c|c|c", "cc|-c|c", "c cc c|c", "ca cb cc|-c -ca -cb -cc"];

    [Theory]
    [MemberData(nameof(Scripts))]
    public void A_held_view_shows_one_state_for_ever(string script) => TryHolding(script, cell => cell.Hold());

    [Theory]
    [MemberData(nameof(Scripts))]
    public void A_get_without_a_hold_returns_a_value_that_was_the_newest_during_the_call(string script) => TryGetting(script, Find);

    /// <summary>The scripts clean away the key's row, move that row, and clean away the rows of its neighbors in the leaf.</summary>
    [Theory]
    [InlineData("b c|c")]
    [InlineData("a b|c")]
    [InlineData("d e|d")]
    public void Cleaning_slabs_affects_neither_held_views_nor_gets(string script)
    {
        var alone = new ScriptedWriter();
        alone.Run(script);
        Assert.NotEqual(0, alone.Rows.RetiredBytes);

        TryHolding(script, cell => cell.Hold());
        TryGetting(script, Find);
    }

    [Fact]
    public void A_view_that_is_kept_without_a_hold_is_detected() => Interleavings.AssertFound(() => TryHolding("c|c", cell => cell.Peek()));

    [Fact]
    public void A_hold_that_does_not_recheck_the_root_is_detected() => Interleavings.AssertFound(() => TryHolding("c|c", cell =>
    {
        PublishedRoot root = cell.Peek();
        ThreadSet.Step("mark");
        root.IsHeld = true;
        return root;
    }));

    [Fact]
    public void A_get_that_trusts_an_overwritten_view_is_detected() => Interleavings.AssertFound(() => TryGetting("c|c", cell =>
    {
        PublishedRoot root = cell.Peek();
        _ = TreeReader.TryFind<ExploredThreads>(root.Tree, "c"u8, out long address);
        return RevisionAt(root, address);
    }));

    [Fact]
    public void A_writer_that_replaces_a_slot_before_it_records_the_undo_is_detected() =>
        Interleavings.AssertFound(() => TryHolding("c", cell => cell.Hold(), (slot, view, address) =>
    {
        ThreadSet.Step("replace");
        slot.Leaf.Replace(slot.Found, address);
        ThreadSet.Step("note");
        view.RecordUndo(address, slot.Address);
    }));

    private static long Find(PublishedRootCell<ExploredThreads> cell)
    {
        long address = cell.Find("c"u8, out PublishedRoot root);
        ThreadSet.Step("read the row");
        return RevisionAt(root, address);
    }

    private static long RevisionAt(PublishedRoot root, long address) => address == 0 ? 0 : root.Rows[address].ModifyRevision;

    private void TryHolding(string script, Func<PublishedRootCell<ExploredThreads>, PublishedRoot> hold, Action<TreeSlot, TreeView, long>? set = null) =>
        Interleavings.TryAll(output, $"a holder beside {script}", () =>
        {
            var writer = new ScriptedWriter { Set = set };
            PublishedRoot root = null!;
            void Reader()
            {
                root = hold(writer.Cell);
                Assert.True(TreeReader.TryFind<ExploredThreads>(root.Tree, "c"u8, out long address));
                Assert.Equal(writer.States[root.AppliedIndex].GetValueOrDefault("c"), RevisionAt(root, address));
                ThreadSet.Step("scan");
                Scan();
            }

            void Scan()
            {
                Assert.True(TreeReader.TryFind<NoSteps>(root.Tree, "c"u8, out _));
                var scanned = new Collector([]);
                _ = TreeReader.Scan(root.Tree, prefix: default, after: default, ref scanned);
                Assert.Equal(writer.States[root.AppliedIndex].Select(key => (key.Key, key.Value)), scanned.Found);
                Assert.Equal(scanned.Found, TreeReader.Range(root.Tree, KeyRange.All).Select(Describe));
            }

            return new Trial([() => writer.Run(script), Reader], Scan);
        }, PreemptionsMax);

    private void TryGetting(string script, Func<PublishedRootCell<ExploredThreads>, long> get) =>
        Interleavings.TryAll(output, $"a get beside {script}", () =>
        {
            var writer = new ScriptedWriter();
            void Reader()
            {
                ThreadSet.Step("call");
                long before = writer.PublishedIndex;
                Assert.Contains(get(writer.Cell), writer.RevisionsSince(before, "c"));
            }

            return new Trial([() => writer.Run(script), Reader], () => { });
        }, PreemptionsMax);

    private static (string, long) Describe(Row row) => (Encoding.ASCII.GetString(row.KeyBytes), row.ModifyRevision);

    private readonly record struct Collector(List<(string, long)> Found) : IRowVisitor
    {
        public bool TryTake(in Row row)
        {
            Found.Add(Describe(row));
            return true;
        }
    }
}
