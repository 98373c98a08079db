using DEngine.Network.Access;
using DEngine.Quotas;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.FrontEnds;

namespace DEngine.Server.Tests.Quotas;

public sealed class OwnedLeaseTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public Task Revoking_through_a_full_queue_reports_every_lease_that_has_ended() =>
        FrontEndCluster.RunAsync(1, options => options.Backpressure.MaxPendingWrites = 4, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        IKeyValueClient app = cluster.Connect(FrontEnd.Native, user: "app");
        for (int i = 0; i < 60; i++) await app.GrantLeaseAsync(Hour);

        int all = 0;
        for (long? from = long.MinValue; from is not null;)
        {
            (int revoked, from) = await OwnedLeases.RevokePieceAsync(cluster.Leader.Parts.Store, Caller.Trusted, "app", from.Value, CancellationToken.None);
            all += revoked;
        }

        Assert.Equal(60, all);
    });
}
