using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class ViewCheckerTests
{
    private const string Paged = "pages 128; history-revisions 1; history-age-min 10ms; slow-readers 3";

    private static readonly ModelEvent A = new(new ModelRecord("a", "1", 5, 5, 1), null), B = new(new ModelRecord("b", "1", 4, 4, 1), null);

    /// <summary>Each value is written to a page, overwritten and compacted, and then its page is released.</summary>
    private static readonly string Overwrites =
        "wait 50ms"
            + string.Concat(Enumerable.Range(1, 12).Select(value => $"; c0 put x {value} length 200; until c0 ok; snapshot n1; wait 300ms"));

    [Fact]
    public void A_reader_gets_all_of_its_revision_and_nothing_else()
    {
        Checker().OnPiece([A, B], isLast: true);
        AssertViolation("VIEW", "the model has", () => Checker().OnPiece([B], isLast: false));
        AssertViolation("VIEW", "the model has the end", () => Checker().OnPiece([A, B, B], isLast: false));
        AssertViolation("VIEW", "lacks", () => Checker().OnPiece([A], isLast: true));
    }

    [Fact]
    public void A_reader_is_cut_off_only_by_a_revocation_and_a_compaction_together()
    {
        var compacted = new ModelState { Index = 9, CompactRevision = 6 };
        Checker().OnRejected(StoreStatus.Compacted, wasRevoked: true, compacted);
        AssertViolation("VIEW", "was not revoked", () => Checker().OnRejected(StoreStatus.Compacted, wasRevoked: false, compacted));
        AssertViolation("VIEW", "history begins at revision 5",
            () => Checker().OnRejected(StoreStatus.Compacted, wasRevoked: true, compacted with { CompactRevision = 5 }));
    }

    [Fact]
    public void A_read_may_fail_only_because_of_an_injected_fault() =>
        AssertViolation("VIEW", "no fault has affected", () => Checker().OnFailed("damaged", hasMetFault: false));

    [Fact]
    public void Within_the_limits_readers_outlast_compactions()
    {
        RunCoverage contents = new Stage(Overwrites, Paged).World.Contents;
        Assert.NotEqual(0, contents[Quantity.ReadsAcrossCompactions]);
        Assert.Equal(0, contents[Quantity.CompactedReaders] + contents[Quantity.ReadsAfterRevocations]);
    }

    [Fact]
    public void Beyond_the_limits_a_compaction_cuts_readers_off() =>
        Assert.NotEqual(0, new Stage(Overwrites, $"{Paged}; view-bytes 1").World.Contents[Quantity.CompactedReaders]);

    private static ViewChecker Checker() => new("a reader", revision: 5, [A, B]);
}
