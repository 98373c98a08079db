using System.Text;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Interleaving.Tests;

/// <summary>
/// Writes a tree of two levels over slabs of three rows, and tracks the revisions that its keys should have. A script is a list of runs, separated
/// by <c>|</c>. A run is a batch of commands: <c>c</c> puts the key c, and <c>-c</c> deletes it. Each run ends by cleaning the slabs and publishing.
/// </summary>
internal sealed class ScriptedWriter
{
    private readonly KeyValueTree<ExploredThreads> _live, _deleted;
    private readonly SortedDictionary<string, long> _model = new(StringComparer.Ordinal);
    private readonly List<Row> _dropped = [];
    private TreeView _view = TreeView.Empty;
    private long _index;

    public ScriptedWriter()
    {
        (_live, _deleted) = (new(new NodeFill(4), Rows), new(new NodeFill(4), Rows));
        Run("a b c d e f");
    }

    public PublishedRootCell<ExploredThreads> Cell { get; } = new();

    public RowStore Rows { get; } = new(rowsMax: 3, ValueLocation.Elsewhere);

    public ValueFiles Files { get; } = new();

    /// <summary>If false, no value is ever retired, so a trial has fewer scheduling points.</summary>
    public bool DeletesValues { get; init; }

    /// <summary>Replaces the tree's own method of storing an address in a slot.</summary>
    public Action<TreeSlot, TreeView, long>? Set { get; init; }

    /// <summary>The expected revisions in each state whose publishing has begun, by applied index.</summary>
    public Dictionary<long, SortedDictionary<string, long>> States { get; } = [];

    /// <summary>The applied index of the last state whose publishing has ended.</summary>
    public long PublishedIndex { get; private set; }

    /// <summary>The revisions that a key has had since a state; 0 stands for a state without the key.</summary>
    public IEnumerable<long> RevisionsSince(long index, string key) =>
        States.Where(state => state.Key >= index).Select(state => state.Value.GetValueOrDefault(key));

    public void Run(string script)
    {
        foreach (string run in script.Split('|'))
        {
            ThreadSet.Step("apply");
            Array.ForEach(run.Split(' '), Apply);
            Rows.Clean(isThorough: true);
            _view = _live.Freeze();
            ThreadSet.Step("end the run");
            States[_index] = new(_model, StringComparer.Ordinal);
            Cell.Publish(new PublishedRoot(_view, _index, _live.Count, Files) { Deleted = _deleted.Freeze() }, _live, _deleted);
            PublishedIndex = _index;
            if (DeletesValues) Files.RetireAndSweep(_dropped);
            _dropped.Clear();
        }
    }

    private void Apply(string command)
    {
        string key = command.TrimStart('-');
        byte[] bytes = Encoding.ASCII.GetBytes(key);
        _model[key] = ++_index;
        if (key != command)
        {
            Assert.True(_model.Remove(key));
            Drop(_live.Remove(bytes));
            return;
        }

        TreeSlot slot = _live.Seek(bytes);
        long address = Rows.Add(new NewRow(bytes, ValueFiles.ValueOf(_index), default(RecordMetadata).Next(_index, lease: 0), step: 0));
        if (Set is null) _live.Set(slot, address);
        else Set(slot, _view, address);
        if (slot.Address != 0) Drop(slot.Address);
    }

    private void Drop(long address)
    {
        _dropped.Add(Rows.Table[address]);
        Rows.Drop(_dropped[^1]);
    }
}
