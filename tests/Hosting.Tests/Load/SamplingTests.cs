using System.Text;
using DEngine.Load;
using DEngine.Network.Access;
using DEngine.Network.Requests;

namespace DEngine.Hosting.Tests.Load;

/// <summary>Tests how <c>dengine top</c> summarizes a node's requests.</summary>
public sealed class SamplingTests : IDisposable
{
    private readonly RequestMeter _meter = new();

    public SamplingTests() => _meter.StartSampling(static _ => null);

    public void Dispose() => _meter.Dispose();

    [Theory]
    [InlineData("/registry/pods/shop/web-{0}", "/registry/pods/shop/")]
    [InlineData("/registry/example.com/widgets/shop/w{0}", "/registry/example.com/widgets/shop/")]
    [InlineData("/registry/pods/team-{0}/web", "/registry/pods/")]
    [InlineData("users:{0}", "users:")]
    [InlineData("users:{0}:profile", "users:")]
    [InlineData("job-{0}", "job-")]
    [InlineData("order{0}", "order")]
    [InlineData("{0}", null)]
    public void Many_keys_are_named_by_the_longest_prefix_that_they_share(string pattern, string? prefix)
    {
        for (int i = 0; i < 400; i++) Record("10.0.0.1", pattern.Replace("{0}", $"{i}", StringComparison.Ordinal));
        Assert.Equal(prefix is null ? [] : [prefix], Read().Keys.Heaviest(static tally => tally.Count, 8).Select(static row => row.Prefix));
    }

    [Fact]
    public void A_few_requests_are_counted_exactly_and_a_busy_key_is_named()
    {
        for (int i = 0; i < 30; i++) Record("10.0.0.1", i < 10 ? "users:7" : $"users:{i}");
        LoadWindow window = _meter.Sampler!.Read();
        NodeLoad load = NodeLoad.Of(window);
        Assert.False(load.IsEstimate);
        Assert.Equal(
            [("users:", false, 30.0), ("users:7", true, 10.0)],
            load.Keys.Heaviest(static tally => tally.Count, 8).Select(row => (row.Prefix, row.IsKey, Math.Round(row.Tally.Count * load.Seconds))));
    }

    [Fact]
    public void Keys_with_a_small_share_are_named_in_addition_to_a_busy_prefix_under_the_same_parent()
    {
        for (int i = 0; i < 400; i++) Record("10.0.0.1", $"/registry/configmaps/default/{i}");
        for (int i = 0; i < 20; i++) Record("10.0.0.1", i % 2 == 0 ? "/registry/secrets" : "/registry/pods");
        Assert.Equal(
            ["/registry/configmaps/default/", "/registry/pods", "/registry/secrets"],
            Read().Keys.Heaviest(static tally => tally.Count, 8).Select(static row => row.Prefix).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_flood_of_keys_and_callers_hides_neither_a_busy_caller_nor_one_large_read_nor_one_error()
    {
        const int Slices = 3, Requests = 200_000;
        for (int slice = 0; slice < Slices; slice++)
        {
            _meter.Sampler!.BeginSlice();

            // The busy caller has a fixed period, which the sampler must not lock onto.
            for (int i = 0; i < Requests; i++) Record(i % 4 == 0 ? "busy" : $"10.{i}", i % 4 == 0 ? $"hot/{i}" : $"{i}/cold");
        }

        Record("reader", "blobs/1", bytes: 40 << 20);
        Record("stranger", "secret/1", outcome: RequestOutcome.PermissionDenied);
        LoadWindow window = _meter.Sampler!.Read();
        NodeLoad load = NodeLoad.Of(window);

        Assert.True(load.IsEstimate);
        Assert.InRange(window.Requests.Count, 400, 6 * 1024);
        Assert.InRange(load.Keys.Total.Count * load.Seconds / (Slices * Requests), 0.7, 1.3);
        Assert.InRange(load.Callers.Single(static caller => caller.Address == "busy").Tally.Count / load.Keys.Total.Count, 0.15, 0.35);
        Assert.Equal("reader", load.Callers.MaxBy(static caller => caller.Tally.Bytes)!.Address);
        Assert.Equal("stranger", load.Callers.MaxBy(static caller => caller.Tally.Errors)!.Address);
        Assert.Equal("hot/", load.Keys.Heaviest(static tally => tally.Count, 8).MaxBy(static row => row.Tally.Count)!.Prefix);
    }

    [Fact]
    public void Load_that_has_ended_is_forgotten_and_figures_are_exact_again()
    {
        for (int i = 0; i < 5000; i++) Record("old", "old/1");
        for (int slice = 0; slice < 7; slice++) _meter.Sampler!.BeginSlice();
        Record("new", "new/1");
        Assert.Equal((false, "new"), (Read().IsEstimate, Assert.Single(Read().Callers).Address));
    }

    [Fact]
    public void Counting_a_put_allocates_nothing()
    {
        KnownSubject subject = new(Caller.Trusted, "users:1"u8.ToArray());
        long Allocated()
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            for (int i = 0; i < 20_000; i++) _meter.Record(StoreMethods.Native.Put, RequestOutcome.Ok, TimeSpan.FromMilliseconds(1), 100, subject);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        // The first requests of a slice allocate its buffers.
        Assert.Equal(0, Enumerable.Range(0, 10).Min(_ => Allocated()));
    }

    private NodeLoad Read() => NodeLoad.Of(_meter.Sampler!.Read());

    private void Record(string origin, string key, long bytes = 20, RequestOutcome outcome = RequestOutcome.Ok) =>
        _meter.Record(StoreMethods.Native.Put, outcome, TimeSpan.Zero, bytes, new KnownSubject(Caller.From(origin), Encoding.UTF8.GetBytes(key)));
}
