using System.Text;
using DEngine.Core.StateMachine.KeyValue;
using Xunit.Abstractions;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// The writer replaces pointers in nodes that readers are in (R6). A script has a run between two bars; <c>c</c> puts that key, and <c>-c</c> deletes it.
/// </summary>
public sealed class TreeTests(ITestOutputHelper output)
{
    private const int PreemptionsMax = 3;

    private bool _hasHints;

    /// <summary>Records in a leaf; leaves in their parent; both in one run; a split and a merge.</summary>
    public static TheoryData<string> Scripts => ["c|c|c", "cc|-c|c", "c cc c|c", "ca cb cc|-c -ca -cb -cc"];

    [Theory]
    [MemberData(nameof(Scripts))]
    public void A_held_view_shows_one_state_for_ever(string script) => TryHolding(script, cell => cell.Hold());

    [Theory]
    [MemberData(nameof(Scripts))]
    public void A_get_that_holds_nothing_has_a_value_that_was_the_newest_during_the_call(string script) => TryGetting(script, cell => cell.Find("c"u8));

    [Theory]
    [MemberData(nameof(Scripts))]
    [InlineData("g h i c|-c|c")]
    [InlineData("bb|-bb|c")]
    [InlineData("-a -b -d|c")]
    public void Hints_change_neither(string script)
    {
        _hasHints = true;
        TryHolding(script, cell => cell.Hold());
        TryGetting(script, cell => cell.Find("c"u8));
    }

    [Fact]
    public void A_view_that_is_kept_without_a_hold_is_found() => AssertFound(() => TryHolding("c|c", cell => cell.Peek()));

    [Fact]
    public void A_hold_that_does_not_look_again_is_found() => AssertFound(() => TryHolding("c|c", cell =>
    {
        PublishedRoot root = cell.Peek();
        ThreadSet.Step("mark");
        root.IsHeld = true;
        return root;
    }));

    [Fact]
    public void A_get_that_trusts_an_overwritten_view_is_found() => AssertFound(() => TryGetting("c|c", cell =>
    {
        TreeReader.TryFind<ExploredThreads>(cell.Peek().Tree, "c"u8, out KeyValueRecord? record);
        return record;
    }));

    [Fact]
    public void A_writer_that_replaces_before_it_notes_is_found() => AssertFound(() => TryHolding("c", cell => cell.Hold(), (tree, view, record) =>
    {
        TreeSlot slot = tree.Seek(record.KeyBytes);
        KeyValueRecord replaced = slot.Record!;
        ThreadSet.Step("replace");
        slot.Leaf.Replace(slot.Found, record);
        view.Note<ExploredThreads>(record, replaced);
    }));

    private static void AssertFound(Action explore) => Assert.IsAssignableFrom<Xunit.Sdk.XunitException>(Assert.Throws<InterleavingException>(explore).InnerException);

    private void TryHolding(
        string script, Func<PublishedRootCell<ExploredThreads>, PublishedRoot> hold, Action<KeyValueTree<ExploredThreads>, TreeView, KeyValueRecord>? put = null) =>
        Interleavings.TryAll(output, $"a holder beside {script}", () =>
        {
            var writer = new Writer(put, _hasHints);
            PublishedRoot root = null!;
            void Reader()
            {
                root = hold(writer.Cell);
                Assert.True(TreeReader.TryFind<ExploredThreads>(root.Tree, "c"u8, out KeyValueRecord? record));
                Assert.Equal(writer.States[root.AppliedIndex].GetValueOrDefault("c"), record?.ModifyRevision ?? 0);
                ThreadSet.Step("scan");
                Scan();
            }

            void Scan()
            {
                List<KeyValueRecord> scanned = [];
                TreeReader.Scan(root.Tree, prefix: default, after: default, int.MaxValue, scanned);
                Assert.Equal(writer.States[root.AppliedIndex].Select(key => (key.Key, key.Value)), scanned.Select(Describe));
                Assert.Equal(scanned, TreeReader.Range(root.Tree, KeyRange.All));
            }

            return new Trial([() => writer.Run(script), Reader], Scan);
        }, PreemptionsMax);

    private void TryGetting(string script, Func<PublishedRootCell<ExploredThreads>, KeyValueRecord?> get) =>
        Interleavings.TryAll(output, $"a get beside {script}", () =>
        {
            var writer = new Writer(put: null, _hasHints);
            void Reader()
            {
                ThreadSet.Step("call");
                long before = writer.PublishedIndex;
                long got = get(writer.Cell)?.ModifyRevision ?? 0;
                Assert.Contains(got, writer.States.Where(state => state.Key >= before).Select(state => state.Value.GetValueOrDefault("c")));
            }

            return new Trial([() => writer.Run(script), Reader], () => { });
        }, PreemptionsMax);

    private static (string, long) Describe(KeyValueRecord record) => (Encoding.ASCII.GetString(record.KeyBytes), record.ModifyRevision);

    /// <summary>A tree of two levels, and beside it the revisions that its keys should have.</summary>
    private sealed class Writer
    {
        private readonly KeyValueTree<ExploredThreads> _live, _deleted = new(new NodeFill(4));
        private readonly SortedDictionary<string, long> _model = new(StringComparer.Ordinal);
        private readonly Action<KeyValueTree<ExploredThreads>, TreeView, KeyValueRecord>? _put;
        private TreeView _view = TreeView.Empty;
        private long _index;

        public Writer(Action<KeyValueTree<ExploredThreads>, TreeView, KeyValueRecord>? put, bool hasHints)
        {
            _live = new(new NodeFill(4)) { HasHints = hasHints };
            Run("a b c d e f");
            _put = put;
        }

        public PublishedRootCell<ExploredThreads> Cell { get; } = new();

        /// <summary>By applied index, of each state whose publishing has begun.</summary>
        public Dictionary<long, SortedDictionary<string, long>> States { get; } = [];

        /// <summary>Of the last state whose publishing has ended.</summary>
        public long PublishedIndex { get; private set; }

        public void Run(string script)
        {
            foreach (string run in script.Split('|'))
            {
                ThreadSet.Step("apply");
                Array.ForEach(run.Split(' '), Apply);
                _view = _live.Freeze(_index);
                ThreadSet.Step("end the run");
                States[_index] = new(_model, StringComparer.Ordinal);
                Cell.Publish(new PublishedRoot(_view, _index, _live.Count, MemoryValues.Instance) { Deleted = _deleted.Freeze(_index) }, _live, _deleted);
                PublishedIndex = _index;
            }
        }

        private void Apply(string command)
        {
            string key = command.TrimStart('-');
            var record = KeyValueRecord.Create(Encoding.ASCII.GetBytes(key), [], _model[key] = ++_index);
            if (key != command) Assert.True(_model.Remove(key) && _live.Remove(record.KeyBytes) is not null);
            else if (_put is null) _live.Add(record);
            else _put(_live, _view, record);
        }
    }
}
