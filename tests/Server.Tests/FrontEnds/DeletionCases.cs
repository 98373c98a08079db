using DEngine.Configuration;
using static DEngine.Server.Tests.FrontEnds.Cases;
using static DEngine.Txn;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>A memory budget of 16 MiB allows 2 MiB for one deletion, which is 956 keys of 1,000 bytes.</summary>
public sealed class DeletionCases
{
    private const int Keys = 2000;

    private static readonly KeyRange All = KeyRange.Prefix("k/");

    [Fact]
    public Task A_deletion_beyond_the_budget_is_rejected_and_the_error_suggests_deleting_in_pieces() => FrontEndCluster.RunAsync(2, Small, async cluster =>
    {
        await FillAsync(cluster.Trusted);
        Txn[] tooLarge =
        [
            Do(Delete(All)),
            Do(Delete(All, withPrevious: true)),
            Do(Delete(Between(0, 700)), Delete(Between(700, 1400))),
            If(Exists("none")).Then(Put("other", "v")).Else(Do(Delete(All))),
        ];

        foreach (IKeyValueClient store in AllFrontEnds.Select(frontEnd => cluster.Connect(frontEnd)))
        {
            foreach (Txn deletion in tooLarge)
            {
                Exception rejection = await Assert.ThrowsAnyAsync<Exception>(() => store.CommitAsync(deletion).AsTask());
                Assert.Contains("dengine delete --prefix --in-pieces", rejection.Message, StringComparison.Ordinal);
            }
        }

        Assert.Equal(ErrorCodes.TooLarge, await cluster.Connect(FrontEnd.Native).DeleteRangeAsync(All).OutcomeAsync());
        Assert.Equal(Keys, (await cluster.Leader.GetStatusAsync()).Store.Keys);
        Assert.Equal(956, (await cluster.Trusted.DeleteRangeAsync(Between(0, 956))).Deleted);
    });

    [Theory]
    [InlineData(FrontEnd.Embedded)]
    [InlineData(FrontEnd.Native)]
    public Task A_full_store_is_emptied_in_pieces(FrontEnd frontEnd) => FrontEndCluster.RunAsync(2, Small, async cluster =>
    {
        await Assert.ThrowsAsync<StorageFullException>(() => FillAsync(cluster.Trusted, keys: 10 * Keys));
        long keys = (await cluster.Leader.GetStatusAsync()).Store.Keys;

        Assert.True((await cluster.Connect(frontEnd).DeleteAsync(KeyOf(0))).Succeeded);
        Assert.Equal(keys - 1, (await cluster.Connect(frontEnd).DeleteAllAsync(All)).Deleted);
    });

    [Fact]
    public Task Concurrent_deletions_that_fit_only_individually_take_turns() => FrontEndCluster.RunAsync(1, LittleHistory, async cluster =>
    {
        const int Piece = 900, Pieces = 10;
        await FillAsync(cluster.Trusted, Piece * Pieces);

        long[] historyBytes = await Task.WhenAll(Enumerable.Range(0, Pieces).Select(async piece =>
        {
            Assert.Equal(Piece, (await cluster.Trusted.DeleteRangeAsync(Between(piece * Piece, (piece + 1) * Piece))).Deleted);
            return (await cluster.Leader.GetStatusAsync()).Store.HistoryBytes;
        }));

        // History may use 1 MiB, plus 2 MiB during a burst of deletions, and one more deletion may exceed that. If the deletions did not take
        // turns, history would reach 10 MB.
        Assert.InRange(historyBytes.Max(), 1, 9 << 19);
    });

    [Fact]
    public Task A_lease_can_be_revoked_in_a_full_store_because_its_keys_were_charged_for_their_deletion() => FrontEndCluster.RunAsync(2, Small, async cluster =>
    {
        long lease = (await cluster.Trusted.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
        await Assert.ThrowsAsync<StorageFullException>(() => FillAsync(cluster.Trusted, 10 * Keys, new PutOptions { Lease = lease }));

        // Each key is charged 3,416 bytes of the 6 MiB for data.
        Assert.Equal(1800, (await cluster.Leader.GetStatusAsync()).Store.Keys);
        await cluster.Trusted.RevokeLeaseAsync(lease);
        Assert.Empty((await cluster.Trusted.GetRangeAsync(All)).Entries);
    });

    private static void Small(DEngineOptions options) => options.Memory.MaxBytes = 16 << 20;

    private static void LittleHistory(DEngineOptions options) => (options.Memory.MaxBytes, options.Store.KeepBytes) = (16 << 20, 1 << 20);

    private static string KeyOf(int number) => $"k/{number:00000}".PadRight(1000, 'k');

    private static KeyRange Between(int first, int end) => KeyRange.Between(KeyOf(first), KeyOf(end));

    private static async Task FillAsync(IKeyValueClient store, int keys = Keys, PutOptions? options = null)
    {
        foreach (int[] some in Enumerable.Range(0, keys).Chunk(100)) await store.CommitAsync(Do(some.Select(key => Put(KeyOf(key), "", options))));
    }
}
