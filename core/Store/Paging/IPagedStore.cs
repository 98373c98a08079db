using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The operations that the node needs from a store that keeps its values in pages on disk. Use it only on the event loop.</summary>
internal interface IPagedStore : IStore
{
    /// <summary>The approximate number of bytes that the next save adds to the pages.</summary>
    long UnwrittenBytes { get; }

    /// <summary>The versions whose values are known to be corrupted or persistently unreadable.</summary>
    IEnumerable<Row> Lost { get; }

    /// <summary>Whether <see cref="BeginRecheck"/> has anything to read.</summary>
    bool HasFailedReads { get; }

    /// <summary>Whether any failed read has not yet been classified as transient or permanent.</summary>
    bool HasUndecidedReads { get; }

    /// <summary>A description of a value that can no longer be read, or null if none is known.</summary>
    string? Corruption { get; }

    /// <summary>The description in <see cref="Corruption"/>, together with the version that it describes.</summary>
    (Row Record, string Damage)? FirstLost { get; }

    /// <summary>False while the repaired values that <see cref="TryRepair"/> has accepted use up their memory budget.</summary>
    bool HasRepairCapacity { get; }

    long DiskBytes { get; }

    /// <summary>The maximum free disk space that one step of cleaning needs.</summary>
    long CleaningBytes { get; }

    /// <summary>The size of the values that are in pages and also cached in memory.</summary>
    long CacheBytes { get; }

    /// <summary>The files in which a leader keeps entries that are no longer in its memory.</summary>
    IBacklogFiles Backlog { get; }

    /// <summary>Sets the limit of <see cref="CacheBytes"/>, and evicts the oldest values that exceed it.</summary>
    void LimitCache(long bytes);

    /// <summary>Returns true if dead or corrupted pages justify a save, even though the log does not require one.</summary>
    /// <param name="snapshotBytes">The size of what a save writes in addition to the pages, such as the application's state machines.</param>
    bool WantsSave(long snapshotBytes);

    /// <summary>Prepares to write the pages of the published state. They are written before the node's own snapshot or checkpoint.</summary>
    /// <param name="snapshotBytes">The same size as for <see cref="WantsSave"/>. The larger it is, the more cleaning is worth doing in one save.</param>
    IPageWriting BeginSave(long snapshotBytes);

    /// <summary>Begins an offer, which is a view of the published state that stays open for transfers to peers.</summary>
    /// <param name="capture">A capture of the same state, made for <see cref="CapturePurpose.Offer"/>. The offer disposes of it.</param>
    StateOffer BeginOffer(ISnapshotCapture capture);

    /// <summary>
    /// Creates a job that reads the values that the first entry needs in the published state, and prefetches those that the other entries probably need.
    /// </summary>
    ValueFetch BeginFetch(Entry[] entries);

    ReadRecheck BeginRecheck();

    /// <summary>
    /// Returns true if a value is lost because the operating system failed to read it. In that case, its bytes are not known to be corrupted.
    /// </summary>
    bool MayBeReadAgain(in Row lost);

    /// <summary>
    /// Returns true if a value is lost, or its last read failed with an I/O error. Returns true for every value while the list of failed reads is full.
    /// </summary>
    bool IsUnreadable(in Row row);

    /// <summary>
    /// Repairs a corrupted value with a copy from a peer, whose digest the caller has checked. The value's page is rewritten once none of its other values is
    /// lost.
    /// </summary>
    /// <returns>False if the version is not lost.</returns>
    bool TryRepair(in Row row, ReadOnlySpan<byte> value);

    /// <summary>Returns a job that deletes the files that readers have released, or null if there are none.</summary>
    StoreJob? BeginSweep();
}

/// <summary>Writes the pages that must exist before a snapshot is written. Use it only on the snapshot thread.</summary>
internal interface IPageWriting : IDisposable
{
    /// <summary>Writes or cleans one portion. Returns false once all pages of the captured state are durable.</summary>
    /// <exception cref="Persistence.DiskFullException">The disk is full. The next save writes the rest.</exception>
    bool Step(bool isSpaceLow);

    /// <summary>Returns the pieces of <see cref="SnapshotSection.Pages"/>. Call it after the last step.</summary>
    IEnumerable<byte[]> Manifest();
}

/// <summary>Reads the pages of a checkpoint that is being loaded.</summary>
internal interface IPageReading
{
    /// <summary>Adds a piece of <see cref="SnapshotSection.Pages"/>.</summary>
    void Add(ReadOnlySpan<byte> piece);

    /// <summary>Passes the versions in the pages to a restore, in place of <see cref="StoreCapture.PagesMark"/>.</summary>
    /// <exception cref="Persistence.StorageDamagedException">A page is missing or corrupted.</exception>
    void ReadInto(IStateRestore state);
}
