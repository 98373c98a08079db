using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Tests.Views;

/// <summary>
/// Drives a store at random, and checks that each open view reads what a <see cref="StoreModel"/> had when the view was opened: its keys, its history, and its
/// counts (K7, V1, V5).
/// </summary>
/// <param name="first">An empty store.</param>
/// <param name="random">The source of all random choices.</param>
internal sealed class ViewProperty(IStateMachine first, DeterministicRandom random)
{
    private const int Keys = 90, Runs = 250, OpenViewsMax = 6;

    /// <summary>Lengths on both sides of the thresholds at which a value moves out of its row, and at which it gets its own array.</summary>
    private static readonly int[] ValueLengths = [0, 1, 31, 32, 33, 34, 200, 2047, 2048, 2049];

    private readonly List<(StoreView View, StoreModel Model)> _open = [];
    private DeterministicRandom _random = random;
    private IStateMachine _machine = first;
    private StoreModel _model = new();

    /// <summary>Does some of the store's work between two runs of entries, such as a step of a save.</summary>
    public Action? Work { get; init; }

    /// <summary>Ends that work, as a node does before it restores a snapshot.</summary>
    public Action? FinishWork { get; init; }

    /// <summary>Returns a new store with the state that the previous one has on disk.</summary>
    public Func<IStateMachine>? Restart { get; init; }

    private IStore Store => (IStore)_machine;

    public void Check()
    {
        Store.Engine.OnSecondLevel(_model.Index);
        _machine.Publish(_model.Index);
        for (int run = 0; run < Runs; run++)
        {
            StoreModel published = _model;
            for (long entries = _random.Between(1, 6); entries > 0; entries--)
            {
                ApplyNext(shrinks: run / 50 % 3 == 2);
                if (_random.Chance(0.04)) _open.Add((Store.Open(), published));
            }

            _machine.Publish(_model.Index);
            Work?.Invoke();
            if (_random.Chance(0.3)) Store.Tidy();
            if (_random.Chance(0.015)) RestoreWhole();
            while (_open.Count > OpenViewsMax) CheckAndClose((int)_random.Next(_open.Count));
            if (Restart is null || !_random.Chance(0.01)) continue;
            CheckAndCloseAll();
            _machine = Restart();
        }

        CheckAndCloseAll();
    }

    private static string BoundOf(long number) => $"k{number:000}";

    private static string KeyOf(long number) => BoundOf(number).PadRight(number % 23 == 7 ? KeyValueLimits.MaxKeyBytes : number % 7 == 3 ? 128 : 0, '-');

    private static void AssertSame(ModelVersion? expected, KeyValueEntry? found)
    {
        Assert.Equal((expected?.Key, expected?.CreateRevision, expected?.Revision, expected?.Version),
            (found?.KeyText, found?.CreateRevision, found?.Revision, found?.Version));
        Assert.True(found.GetValueOrDefault().Value.Span.SequenceEqual(expected?.Value), $"the value of revision {expected?.Revision} differs");
    }

    private static void AssertChanges(PublishedRoot root, StoreModel model)
    {
        List<WatchBatch> batches = [];
        var cursor = new WatchCursor(new WatchRequest(KeyRange.All, new KeyWatchOptions { FromRevision = model.CompactRevision, WithPrevious = true }));
        while (cursor.IsBehind(root)) Assert.Equal(StoreStatus.Ok, cursor.Read(root, batches));
        ModelChange[] expected = [.. model.Changes.Where(change => change.Revision >= model.CompactRevision)];
        KeyEvent[] events = [.. batches.SelectMany(batch => batch.Events)];
        Assert.Equal(expected.Length, events.Length);
        foreach ((ModelChange change, KeyEvent found) in expected.Zip(events))
        {
            AssertSame(change.Made, found.Entry);
            AssertSame(change.Replaced, found.Previous);
        }
    }

    private void ApplyNext(bool shrinks)
    {
        _model = _model.NextEntry();
        StoreCommand command = _random.Chance(0.06) ? NextCompaction() : new StoreCommand.Transact(Txn.Do(NextOperations(shrinks)));
        var reply = new ArrayBufferWriter<byte>();
        _machine.Apply(new ApplyContext(_model.Index, Term: 1, TimeSpan.Zero) { Level = FeatureLevel.Third }, command.Encode().Span, reply);
        Assert.Equal(StoreStatus.Ok, StoreReply.TryRead(reply.WrittenSpan.ToArray())?.Status);
    }

    private StoreCommand.Compact NextCompaction()
    {
        int revision = (int)Math.Max(_model.CompactRevision, _model.Index - _random.Between(1, 30));
        _model = _model.Compact(revision);
        return new StoreCommand.Compact(revision);
    }

    /// <summary>
    /// Gives each operation its own keys, because a transaction may change a key only once.
    /// A few keys are hot, so that their versions are short-lived.
    /// </summary>
    private List<TxnOperation> NextOperations(bool shrinks)
    {
        const int Stride = 11;
        List<TxnOperation> operations = [];
        long start = _random.Next(_random.Chance(0.4) ? 3 : Keys);
        for (long count = _random.Between(1, 4); count > 0; count--)
        {
            long number = (start + ((count - 1) * Stride)) % Keys;
            string key = KeyOf(number);
            if (_random.Chance(shrinks ? 0.5 : 0.1))
            {
                (string from, string before) = (BoundOf(number), BoundOf(number + _random.Between(1, shrinks ? 8 : 2)));
                operations.Add(Txn.Delete(KeyRange.Between(from, before)));
                _model = _model.Delete(from, before);
                continue;
            }

            ModelVersion? kept = _random.Chance(0.1) ? _model.Present.GetValueOrDefault(key) : null;
            byte[] value = kept?.Value ?? NextValue();
            operations.Add(kept is null ? Txn.Put(key, value) : Txn.Put(key, "", new PutOptions { KeepValue = true }));
            _model = _model.Put(key, value);
        }

        return operations;
    }

    private byte[] NextValue()
    {
        byte[] value = new byte[_random.Chance(0.005) ? 70_000 : ValueLengths[_random.Next(ValueLengths.Length)]];
        long pattern = _random.Next(int.MaxValue);
        for (int i = 0; i < value.Length; i++) value[i] = (byte)((pattern >> (i % 4 * 8)) + (i / 4));
        return value;
    }

    /// <summary>Restores the store from its own full snapshot. The views of the replaced state stay open.</summary>
    private void RestoreWhole()
    {
        FinishWork?.Invoke();
        IStateRestore restore = _machine.BeginRestore();
        using (IStateCapture capture = _machine.Capture())
        {
            for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount()) restore.Read(piece.WrittenSpan);
        }

        Assert.Equal(_machine.StateDigest, restore.StateDigest);
        _machine.Restore(restore, _model.Index);
    }

    private void CheckAndCloseAll()
    {
        _open.Add((Store.Open(), _model));
        while (_open.Count > 0) CheckAndClose(0);
        Store.Engine.Keys.Validate();
    }

    private void CheckAndClose(int position)
    {
        (StoreView view, StoreModel model) = _open[position];
        Assert.Equal((model.Index, model.CompactRevision), (view.Root.AppliedIndex, view.Root.Header.CompactRevision));
        AssertChanges(view.Root, model);
        for (int revision = model.CompactRevision; revision <= model.Index; revision++) AssertRange(view.Root, model, revision);
        view.Dispose();
        _open.RemoveAt(position);
    }

    /// <summary>Reads all keys at the oldest and at the newest revision, and between them one key or a part.</summary>
    private void AssertRange(PublishedRoot root, StoreModel model, int revision)
    {
        long number = _random.Next(Keys);
        KeyRange keys = revision == model.CompactRevision || revision == model.Index ? KeyRange.All : _random.Next(4) switch
        {
            0 => KeyOf(number),
            1 => KeyRange.From(BoundOf(Keys - (number / 4))),
            2 => KeyRange.Between(KeyOf(number), KeyOf(number + _random.Between(1, 12))),
            _ => KeyRange.Prefix(BoundOf(number)[..^1]),
        };
        var options = new RangeOptions { Revision = revision, WithCount = true, Descending = _random.Chance(0.5), Limit = Keys };
        RangeQuery[] queries = [new(keys, options), new(KeyRange.All, new RangeOptions { Revision = revision, CountOnly = true })];
        IReadOnlyList<RangeResult> pages = QueryReader.Execute(root, new StoreQuery.Ranges(queries)).Pages;

        List<ModelVersion> expected = [.. model.States[revision].Values.Where(version => keys.Contains(System.Text.Encoding.ASCII.GetBytes(version.Key)))];
        if (options.Descending) expected.Reverse();
        Assert.Equal((expected.Count, expected.Count, model.States[revision].Count), (pages[0].Entries.Count, pages[0].Count, pages[1].Count));
        foreach ((ModelVersion version, KeyValueEntry entry) in expected.Zip(pages[0].Entries)) AssertSame(version, entry);
    }
}
