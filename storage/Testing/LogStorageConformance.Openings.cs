using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Storage.Identity;

namespace DEngine.Testing;

/// <content>
/// Test cases for what opening a log must report in addition to its entries. A node uses this information to detect that part of its data directory is missing,
/// belongs to another directory, or is stale.
/// </content>
public static partial class LogStorageConformance
{
    private static void ReportsWhatWasDropped(StorageUnderTest log)
    {
        log.Open();
        ExpectDropped(log, before: 0);
        log.Append(term: 1, count: 20);
        log.Sync();
        log.Reopen();
        ExpectDropped(log, before: 0);
        foreach (long before in (ReadOnlySpan<long>)[8, 21])
        {
            log.DropBefore(before);
            log.Sync();
            for (int opening = 0; opening < 2; opening++)
            {
                log.Reopen();
                ExpectDropped(log, before);
            }
        }

        log.Append(term: 2, count: 9);
        log.Batch.Truncate(25);
        log.Write();
        log.Sync();
        log.Reopen();
        ExpectDropped(log, before: 21);
    }

    private static void ReportsWhatASnapshotReplaced(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 10);
        log.Sync();
        log.Batch.Truncate(1);
        log.Batch.RestartsAfter = 100;
        log.Write();
        log.Sync();
        log.Reopen();
        ExpectDropped(log, before: 101);
        log.Batch.Add(StorageUnderTest.MakeEntry(3, 101));
        log.Write();
        log.Sync();
        log.Reopen();
        ExpectDropped(log, before: 101);
    }

    private static void RestartsBeforeALostSnapshot(StorageUnderTest log)
    {
        log.Open();
        log.Append(term: 1, count: 10);
        log.DropBefore(11);
        log.Sync();
        log.Reopen();
        for (long index = 1; index <= 3; index++) log.Batch.Add(StorageUnderTest.MakeEntry(2, index));
        log.Write();
        log.Sync();
        log.Reopen();
        ExpectDropped(log, before: 0);
    }

    private static void RejectsAnotherDirectory(StorageUnderTest log)
    {
        if (!log.TryOpenIn(NewIncarnation(1, starts: 1))) return;
        for (uint starts = 2; starts < 5; starts++)
        {
            Expect.Throws<ForeignStorageException>(() => log.TryOpenIn(NewIncarnation(2, starts)),
                "Open must reject a log that belongs to another data directory.");
            log.TryOpenIn(NewIncarnation(1, starts));
            log.Append(term: 1, count: 3);
            log.Sync();
        }
    }

    private static void KnowsTheNewestIncarnation(StorageUnderTest log)
    {
        if (!log.TryOpenIn(NewIncarnation(1, starts: 1))) return;
        log.Append(term: 1, count: 3);
        log.Sync();
        foreach ((uint starts, uint known, RecoveryReason expected) in (ReadOnlySpan<(uint, uint, RecoveryReason)>)
            [(2, 1, RecoveryReason.None), (4, 3, RecoveryReason.Superseded), (5, 4, RecoveryReason.Superseded)])
        {
            log.TryOpenIn(NewIncarnation(1, starts, known));
            RecoveryReason found = log.Recovery.Recovery;
            Expect.That(found == expected, $"LogRecovery.Recovery is {found} instead of {expected} in incarnation {starts}, where the log must have recorded "
                + $"incarnation {known} (DirectoryLife.InLog).");
        }
    }

    /// <param name="log">A storage that has just been opened.</param>
    /// <param name="before">The expected index before which entries were dropped, or 0 if none were. In that case, the storage may also report 1.</param>
    private static void ExpectDropped(StorageUnderTest log, long before)
    {
        long found = log.Recovery.DroppedBefore;
        Expect.That(
            found == before || (before == 0 && found == 1),
            $"LogRecovery.DroppedBefore is {found} instead of {before}. It must report the index before which entries were discarded for a snapshot, so that a "
            + "node can detect that the snapshot is missing. When an entry is appended to an empty log, the value becomes that entry's index, even if that "
            + "is lower. See docs/guides/own-log.md.");
    }

    private static DirectoryLife NewIncarnation(ulong directory, uint starts, uint known = 0) =>
        new(new NodeIdentity(directory), new Incarnation(starts, Nonce: starts), InLog: known);
}
