using DEngine.Core.DiskSpace;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;

namespace DEngine.Core.Tests.Persistence;

/// <summary>
/// A floor is the amount of disk space that one kind of write must leave free. These tests check the order of the floors, so that a full disk
/// never blocks the operations that free space (D7), whatever the sizes of the reserve, the state and the log.
/// </summary>
public sealed class DiskFloorsTests
{
    /// <summary>Every order of magnitude up to a petabyte is as likely as the next.</summary>
    private static readonly Gen<long> Size =
        from bits in Gen.Choose(0, 30)
        from factor in Gen.Choose(0, 1 << 20)
        from shift in Gen.Choose(0, 21)
        select (long)(factor >> shift) << bits;

    private static readonly Gen<DiskFloors> Floors =
        from sizes in Size.ArrayOf(7)
        from flags in Gen.Elements(false, true).ArrayOf(3)
        select new DiskFloors(
            ReserveBytes: 16 + sizes[0],
            new DiskUsage
            {
                SnapshotBytes = sizes[1],
                LogBytes = sizes[2],
                UnwrittenBytes = sizes[3],
                AwaitedStateBytes = sizes[4],
                CleaningBytes = flags[0] ? sizes[5] : null,
                HasStore = flags[1],
                CanDropLog = flags[2],
            },
            LowMarginBytes: sizes[6]);

    [Property(MaxTest = 1000)]
    public Property A_disk_that_rejects_new_data_still_admits_deletions() =>
        ForAll(floors => floors.Deletions < floors.WaitingData && floors.WaitingData < floors.NewData);

    [Property(MaxTest = 1000)]
    public Property The_log_writes_what_its_node_has_admitted() =>
        ForAll(floors => floors.AdmittedData <= floors.WaitingData && floors.AdmittedDeletions < floors.Deletions);

    [Property(MaxTest = 1000)]
    public Property A_log_that_stops_writing_puts_still_writes_deletions_and_then_votes() =>
        ForAll(floors => floors.AdmittedDeletions < floors.AdmittedData && floors.AdmittedDeletions > 0);

    [Property(MaxTest = 1000)]
    public Property A_save_that_begins_before_the_disk_is_low_causes_no_rejection() =>
        ForAll(floors => floors.Low - floors.NextSaveBytes > floors.NewData && floors.NewData >= floors.Saves);

    [Property(MaxTest = 1000)]
    public Property After_the_last_put_a_save_and_a_step_of_cleaning_fit() =>
        ForAll(floors => floors.WaitingData - floors.NextSaveBytes - (floors.Use.CleaningBytes ?? 0) > floors.LastSaves);

    [Property(MaxTest = 1000)]
    public Property A_leader_rejects_new_data_before_it_gives_up_the_backlog_of_a_peer() => ForAll(floors => floors.Backlog < floors.WaitingData);

    private static Property ForAll(Func<DiskFloors, bool> holds) => Prop.ForAll(Floors.ToArbitrary(), holds);
}
