using DEngine.Load;

namespace DEngine.Hosting.Tests.Load;

public sealed class DataSurveyTests
{
    [Fact]
    public async Task The_prefixes_with_most_data_are_exact_in_a_small_store_and_estimated_in_a_large_one()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1);
        await PutAsync("/registry/secrets/shop/", 3000, valueBytes: 972);
        await PutAsync("users:", 9000, valueBytes: 89);
        await cluster[1].Client.PutAsync("deleted/1", new byte[1_000_000]);
        await cluster[1].Client.DeleteAsync("deleted/1");

        DataSizes exact = await cluster[1].Parts.Store.DataSurvey!.GetAsync();
        Assert.Equal((12_000, 3_900_000, false), (exact.Keys, exact.Bytes, exact.IsEstimate));
        Assert.Equal(
            [("/registry/secrets/shop/", 3000.0, 3_000_000.0), ("users:", 9000.0, 900_000.0)],
            exact.Prefixes.Select(static row => (row.Prefix, row.Tally.Count, row.Tally.Bytes)));

        DataSizes sampled = cluster[1].Parts.Store.Service.Store!.Read(4000, DataSurvey.Of);
        Assert.True(sampled.IsEstimate);
        Assert.Equal(exact.Prefixes.Select(static row => row.Prefix), sampled.Prefixes.Select(static row => row.Prefix));
        Assert.All(exact.Prefixes.Zip(sampled.Prefixes), static rows => Assert.InRange(rows.Second.Tally.Bytes / rows.First.Tally.Bytes, 0.8, 1.2));

        async Task PutAsync(string prefix, int keys, int valueBytes)
        {
            foreach (int[] numbers in Enumerable.Range(0, keys).Chunk(100))
                await cluster[1].Client.CommitAsync(Txn.Do(numbers.Select(number => Txn.Put($"{prefix}{number:D5}", new byte[valueBytes]))));
        }
    }
}
