using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Storage.Pages;

/// <summary>
/// The key-value store that keeps its keys in memory and its values in pages. Its commands, replies, digests and full snapshots are identical to those of
/// <see cref="KeyValueStore"/>, byte for byte. Only the event loop applies and publishes. Any thread may read, and a read may block on the disk.
/// </summary>
internal sealed class PagedStore : IStateMachine, IKeyValueReader, IPagedStore, IStoreHolder
{
    /// <summary>Dropped versions trigger a save only if they exceed the size of the pages divided by this number.</summary>
    private const int DroppedSizeDivisor = 4;

    /// <summary>
    /// The memory limit for repaired values, in minimum page sizes. A repaired value stays in memory until the rest of its page is repaired, and a page may be
    /// eight times the minimum size.
    /// </summary>
    private const int RepairedPagesMax = 9;

    /// <summary>The approximate memory size of one change.</summary>
    private const int ChangeBytes = 256;

    private readonly PublishedRootCell<NoSteps> _published = new();
    private readonly PageFiles _files;
    private volatile PageVolume _volume;
    private long _offers;
    private int _changesAtSave;

    public PagedStore(PageFiles files)
    {
        _files = files;
        _volume = new PageVolume(files);
        Engine = new StoreEngine(files.Options.Fill, _volume);
        Backlog = new BacklogFiles(files.Disk, files.Options);
    }

    public StoreEngine Engine { get; private set; }

    public Action? OnChanged { get; set; }

    public PublishedRoot Newest => _published.Peek();

    public OpenViews Views => _files.Views;

    public IBacklogFiles Backlog { get; }

    /// <summary>The volume of the published state. Thread-safe.</summary>
    public PageVolume Volume => _volume;

    /// <summary>The checkpoint that is being loaded at startup.</summary>
    public Manifest? Loading { get; set; }

    /// <summary>
    /// Called with the restore that reads a piece of a full snapshot. The caller has no other access to that restore, because the restores of other state
    /// machines wrap it. Use it only on the snapshot thread.
    /// </summary>
    public Action<PagedRestore>? OnRestoring { get; set; }

    public ulong StateDigest => Engine.Digest;

    public long UnwrittenBytes => _volume.Notes.KeptBytes + _volume.UnwrittenBytes;

    public IEnumerable<Row> Lost => _volume.Lost.Records;

    public bool HasFailedReads => _volume.Failed.Count > 0;

    public bool HasUndecidedReads => _volume.Failed.HasUndecided;

    public bool HasRepairCapacity => _volume.Lost.RepairedBytes < (long)RepairedPagesMax * _files.Options.PageBytes;

    public (Row Record, string Damage)? FirstLost => _volume.Lost.First;

    public string? Corruption => FirstLost?.Damage;

    public long DiskBytes => _volume.DiskBytes;

    /// <summary>
    /// The disk space that cleaning needs: twice the page size (<see cref="PageSave"/>), but at most a fraction of the size of a small store.
    /// </summary>
    public long CleaningBytes => Math.Min(2 * _volume.PageBytes, _volume.DiskBytes / DroppedSizeDivisor);

    public long CacheBytes => _volume.Cache.Bytes;

    IStore IStoreHolder.Store => this;

    /// <summary>Whether the history has shrunk so much that startup would rebuild a lot of it from the last checkpoint, only to drop it again.</summary>
    private bool HasHistoryShrunk =>
        _changesAtSave - Engine.Keys.Changes.Count > Math.Max(_files.Options.DeadBytesMin / ChangeBytes, Engine.Keys.Live.Count / DroppedSizeDivisor)
            && !Engine.HasChangesToDrop;

    public StoreView Open(ViewOptions options = ViewOptions.None) => _published.Open(Views, options);

    public bool TryGetWithoutView(ReadOnlySpan<byte> key, out KeyValueRecord? found) => _published.TryGetWithoutView(key, out found);

    public bool TryGet(ReadOnlySpan<byte> key, [NotNullWhen(true)] out KeyValueRecord? record)
    {
        if (!TryGetWithoutView(key, out record)) record = _published.Load(Views, key);
        return record is not null;
    }

    public KeyValueScan Scan(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after, int limit, long bytesMax, IList<KeyValueRecord> output)
    {
        using StoreView view = Open();
        return view.Root.Scan(prefix, after, limit, bytesMax, output);
    }

    /// <inheritdoc cref="KeyValueStore.Apply"/>
    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => Engine.Apply(context, command, reply);

    public void Publish(long appliedIndex)
    {
        long before = _published.Peek().Header.Revision;
        Engine.Keys.Rows.EvictBelow(_volume.Cache.EvictedBelow);
        _published.Publish(Engine.Freeze(appliedIndex), Engine.Keys.Live, Engine.Keys.Deleted);
        if (Engine.Header.Revision != before) OnChanged?.Invoke();
    }

    public ulong ComputeDigest()
    {
        using StoreView view = Open(ViewOptions.WithoutTrees);
        return Engine.ComputeDigest();
    }

    public IStateCapture Capture() => new ViewCapture(Open(), _files.Options.PieceBytes);

    public IStateCapture CaptureFor(CapturePurpose purpose) => purpose switch
    {
        CapturePurpose.Checkpoint => new StoreCapture(Newest, _files.Options.PieceBytes, isCheckpoint: true),
        CapturePurpose.Offer offer => offer.Placeholder,
        _ => Capture(),
    };

    public IStateRestore BeginRestore() => new PagedRestore(_files, new PageVolume(_files), this);

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var built = (PagedRestore)restore;
        PageVolume replaced = _volume;
        (Engine, _volume) = (built.Engine, built.TakeVolume());
        _changesAtSave = Engine.Keys.Changes.Count;

        // A long cleaning takes several saves, and the previous process may have ended between two of them (K8).
        if (PageSave.IsCleaningDue(_volume, _files.Options)) _volume.WantsSave = true;
        Publish(appliedIndex);
        replaced.Close();
    }

    public void Release()
    {
        PageVolume released = _volume;
        _volume = new PageVolume(_files);
        (Engine, _changesAtSave) = (Engine.ToReleased(_volume), 0);
        _published.Release();
        released.Close();
    }

    public bool WantsSave(long snapshotBytes) =>
        _volume.WantsSave || HasHistoryShrunk
            || _volume.Notes.DroppedBytes - snapshotBytes > Math.Max(_files.Options.DeadBytesMin, _volume.DiskBytes / DroppedSizeDivisor);

    public IPageWriting BeginSave(long snapshotBytes)
    {
        _volume.Use();
        Engine.Keys.Rows.Seal();
        _changesAtSave = Engine.Keys.Changes.Count;
        return new PageSave(_files, _volume, _volume.TakeNotes(), Newest, snapshotBytes);
    }

    public StateOffer BeginOffer(ISnapshotCapture capture) => new PagedOffer(_files, capture, Open(), PageName.Scratch("offer", _offers++));

    public ValueFetch BeginFetch(Entry[] entries) => new(Open(), entries);

    public ReadRecheck BeginRecheck() => new PageRecheck(_files, this);

    public bool MayBeReadAgain(in Row lost) => _volume.Failed.IsFull || _volume.Failed.Find(lost) is not null;

    public bool IsUnreadable(in Row row) => _volume.Lost.Has(row) || MayBeReadAgain(row);

    public bool TryRepair(in Row row, ReadOnlySpan<byte> value)
    {
        if (!_volume.Lost.TryRepair(row, value)) return false;
        _volume.Failed.Remove(row);
        _volume.WantsSave = true;
        return true;
    }

    public void LimitCache(long bytes) => _volume.Cache.Limit(bytes);

    public void Tidy()
    {
        Engine.Keys.Rows.EvictBelow(_volume.Cache.EvictedBelow);
        if (Engine.TryCleanLeftovers(Newest.AppliedIndex)) Publish(Engine.AppliedIndex);
    }

    public StoreJob? BeginSweep() => _files.IsSweepDue ? StoreJob.Of(_files.Sweep) : null;
}
