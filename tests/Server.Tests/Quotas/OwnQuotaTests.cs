using System.Globalization;
using DEngine.Network.Access;
using DEngine.Network.Requests;
using DEngine.Protocol.Quotas;
using DEngine.Quotas;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.FrontEnds;

namespace DEngine.Server.Tests.Quotas;

/// <summary>How its own quota affects the user app, and how the operator sees that in the metrics.</summary>
public sealed class OwnQuotaTests
{
    private static readonly Quota OneRequestASecond = new(QuotaKind.User, "app") { RequestsPerSecond = 1 };

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task A_transaction_that_was_applied_delivers_its_values_whatever_the_rate(FrontEnd frontEnd) => RunAsync([OneRequestASecond], async cluster =>
    {
        IKeyValueClient app = cluster.Connect(frontEnd, user: "app");
        for (int i = 0; i < 3; i++)
        {
            long written = await cluster.Trusted.PutAsync("own/token", $"job {i}");

            TxnResult taken = await app.CommitAsync(Txn.Do(Txn.Delete("own/token", withPrevious: true)));
            TxnResult past = await app.CommitAsync(Txn.Do(Txn.Get("own/token", new RangeOptions { Revision = written }), Txn.Delete("own/none")));

            Assert.All([taken, past], result => Assert.Equal($"job {i}", Assert.Single(result.Responses[0].Entries).ValueText));
        }

        // A native client silently retries a rejected read, and gives up on the values when its timeout expires.
        Assert.Empty(ErrorsOf(cluster));
    });

    [Theory]
    [EachFrontEnd]
    public Task A_rejection_by_a_key_byte_or_lease_quota_is_counted_with_the_quota_outcome(FrontEnd frontEnd) => RunAsync(
        [new(QuotaKind.Prefix, "own/keys/") { Keys = 0 }, new(QuotaKind.Prefix, "own/bytes/") { Bytes = 1 }, new(QuotaKind.User, "app") { Leases = 0 }],
        async cluster =>
        {
            IKeyValueClient app = cluster.Connect(frontEnd, user: "app");
            List<Task> rejected = [app.PutAsync("own/keys/k", "v").AsTask(), app.PutAsync("own/bytes/k", "v").AsTask()];

            // The embedding application is not a user, so the lease quota does not apply to it.
            if (frontEnd != FrontEnd.Embedded) rejected.Add(app.GrantLeaseAsync(TimeSpan.FromHours(1)).AsTask());

            foreach (Task request in rejected) Assert.NotNull(await Record.ExceptionAsync(() => request));
            await Waiting.UntilAsync(() => ErrorsOf(cluster).Sum(static series => series.Count) == rejected.Count);
            Assert.All(ErrorsOf(cluster), static series => Assert.Equal(RequestOutcome.Quota, series.Outcome));
        });

    [Theory]
    [EachFrontEnd(Except = [FrontEnd.Embedded])]
    public Task A_rejection_by_a_rate_limit_is_counted_with_the_quota_outcome_and_not_as_a_slow_request(FrontEnd frontEnd) =>
        RunAsync([OneRequestASecond], async cluster =>
    {
        IKeyValueClient app = cluster.Connect(frontEnd, user: "app", timeout: TimeSpan.FromSeconds(1));
        await Waiting.UntilAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 4).SelectMany(_ => (Task[])[app.GetAsync("own/k").AsTask(), app.PutAsync("own/k", "v").AsTask()]))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            return ErrorsOf(cluster).DistinctBy(static series => series.Method).Count() >= 2;
        });

        Assert.All(ErrorsOf(cluster), static series => Assert.Equal(RequestOutcome.Quota, series.Outcome));
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        string[] metrics = (await http.GetStringAsync(new Uri($"http://{cluster.Nodes.Endpoints[0]}/metrics"))).Split('\n');
        long timed = metrics.Where(static line => line.StartsWith("dengine_request_duration_seconds_count", StringComparison.Ordinal))
            .Sum(static line => long.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
        long served = cluster.Leader.Metrics.Requests.Series
            .Where(static series => series is { Outcome: RequestOutcome.Ok, Method.Kind: MethodKind.Timed }).Sum(static series => series.Count);
        Assert.InRange(timed, 1, served);
    });

    private static RequestSeries[] ErrorsOf(FrontEndCluster cluster) =>
        [.. cluster.Leader.Metrics.Requests.Series.Where(static series => series.Outcome != RequestOutcome.Ok)];

    private static Task RunAsync(Quota[] quotas, Func<FrontEndCluster, Task> test) => FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        foreach (Quota quota in quotas) await QuotaAdmin.SetAsync(cluster.Leader.Parts.Store, Caller.Trusted, quota, CancellationToken.None);
        await test(cluster);
    });
}
