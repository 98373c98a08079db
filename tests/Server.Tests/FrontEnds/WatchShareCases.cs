namespace DEngine.Server.Tests.FrontEnds;

/// <summary>When a node reaches its watch limit, the connection with the most watches loses one.</summary>
public sealed class WatchShareCases
{
    /// <summary>Each HTTP/1.1 watch has its own connection, so those front ends appear here only as the new client.</summary>
    [Theory]
    [InlineData(FrontEnd.Embedded, FrontEnd.Native)]
    [InlineData(FrontEnd.Embedded, FrontEnd.Http)]
    [InlineData(FrontEnd.Embedded, FrontEnd.Gateway)]
    [InlineData(FrontEnd.Grpc, FrontEnd.Grpc)]
    [InlineData(FrontEnd.Grpc, FrontEnd.Embedded)]
    [InlineData(FrontEnd.Native, FrontEnd.Native)]
    public Task A_new_client_evicts_the_newest_watch_of_the_connection_with_the_most_and_keeps_the_slot(FrontEnd greedyFrontEnd, FrontEnd newFrontEnd) =>
        FrontEndCluster.RunAsync(1, options => options.Watch.MaxWatcherCount = 3, async small =>
        {
            (IKeyValueClient greedy, IKeyValueClient newcomer) = (small.Connect(greedyFrontEnd), small.Connect(newFrontEnd));
            await using Watching first = await Watching.BeginAsync(greedy, "key"), second = await Watching.BeginAsync(greedy, "key");
            await using Watching newest = await Watching.BeginAsync(greedy, "key");
            Assert.Equal(ErrorCodes.Overloaded, await Watching.TryAsync(greedy, "key").OutcomeAsync());

            await using Watching admitted = await Watching.BeginAsync(newcomer, "key");

            Assert.Equal(ErrorCodes.Overloaded, await newest.NextAsync().OutcomeAsync());
            Assert.Equal(ErrorCodes.Overloaded, await Watching.TryAsync(greedy, "key").OutcomeAsync());
            if (newFrontEnd is not (FrontEnd.Http or FrontEnd.Gateway))
                Assert.Equal(ErrorCodes.Overloaded, await Watching.TryAsync(newcomer, "key").OutcomeAsync());
            long written = await greedy.PutAsync("key", "v");
            foreach (Watching watch in new[] { first, second, admitted }) Assert.Equal((written, "Put key=v"), await watch.NextAsync());
        });
}
