namespace DEngine.Server.Tests.Faces;

/// <summary>When a node reaches its watch limit, the connection with the most watches loses one.</summary>
public sealed class WatchShareCases
{
    /// <summary>Each HTTP/1.1 watch has its own connection, so those front ends appear here only as the new client.</summary>
    [Theory]
    [InlineData(Face.Embedded, Face.Native)]
    [InlineData(Face.Embedded, Face.Http)]
    [InlineData(Face.Embedded, Face.Gateway)]
    [InlineData(Face.Grpc, Face.Grpc)]
    [InlineData(Face.Grpc, Face.Embedded)]
    [InlineData(Face.Native, Face.Native)]
    public Task A_new_client_evicts_the_newest_watch_of_the_connection_with_the_most_and_keeps_the_slot(Face greedyFace, Face newFace) =>
        FaceCluster.RunAsync(1, options => options.Watch.MaxWatcherCount = 3, async small =>
        {
            (IKeyValueClient greedy, IKeyValueClient newcomer) = (small.Connect(greedyFace), small.Connect(newFace));
            await using Watching first = await Watching.BeginAsync(greedy, "key"), second = await Watching.BeginAsync(greedy, "key");
            await using Watching newest = await Watching.BeginAsync(greedy, "key");
            Assert.Equal(ErrorCodes.Overloaded, await Watching.TryAsync(greedy, "key").OutcomeAsync());

            await using Watching admitted = await Watching.BeginAsync(newcomer, "key");

            Assert.Equal(ErrorCodes.Overloaded, await newest.NextAsync().OutcomeAsync());
            Assert.Equal(ErrorCodes.Overloaded, await Watching.TryAsync(greedy, "key").OutcomeAsync());
            if (newFace is not (Face.Http or Face.Gateway)) Assert.Equal(ErrorCodes.Overloaded, await Watching.TryAsync(newcomer, "key").OutcomeAsync());
            long written = await greedy.PutAsync("key", "v");
            foreach (Watching watch in new[] { first, second, admitted }) Assert.Equal((written, "Put key=v"), await watch.NextAsync());
        });
}
