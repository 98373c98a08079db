namespace DEngine.Hosting.Tests.Engine;

/// <summary>Calls behave as a C# programmer expects, both embedded and over the network. This file uses only the DEngine namespace.</summary>
public sealed class ClientCallTests(ClientCallTests.OneNode node) : IClassFixture<ClientCallTests.OneNode>
{
    private static readonly byte[] Mine = "mine"u8.ToArray();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_null_array_expects_no_key_and_an_empty_one_an_empty_value(bool isRemote)
    {
        IKeyValueClient store = node.Store(isRemote);
        byte[] key = Guid.NewGuid().ToByteArray();
        byte[]? absent = null;
        Assert.False((await store.CompareAndSwapAsync(key, Array.Empty<byte>(), Mine)).Succeeded);
        Assert.False((await store.CompareAndSwapAsync(key, ReadOnlyMemory<byte>.Empty, Mine)).Succeeded);
        Assert.True((await store.CompareAndSwapAsync(key, absent, Array.Empty<byte>())).Succeeded);

        Assert.False((await store.CompareAndSwapAsync(key, absent, Mine)).Succeeded);
        Assert.False((await store.CompareAndSwapAsync(key, null, Mine)).Succeeded);
        Assert.False((await store.CompareAndSwapAsync(key, default, Mine)).Succeeded);
        Assert.False((await node.Remote.CompareAndSwapAsync(key, absent, Mine)).Succeeded);
        Assert.True((await store.CompareAndSwapAsync(key, Array.Empty<byte>(), Mine)).Succeeded);
        Assert.True((await node.Remote.CompareAndSwapAsync(key, Mine, Mine)).Succeeded);
    }

    [Fact]
    public async Task A_lone_surrogate_is_rejected_wherever_text_is_accepted()
    {
        IKeyValueClient store = node.Store(isRemote: false);
        string cut = "cut/\U0001F600"[..^1];
        Func<Task>[] calls =
        [
            async () => await store.PutAsync(cut, "v"),
            async () => await store.PutAsync("cut/", cut),
            async () => await store.PutIfAbsentAsync(cut, "v"),
            async () => await store.GetAsync(cut),
            async () => await store.DeleteAsync(cut),
            async () => await store.CompareAndSwapAsync("cut/", cut, "v"),
            async () => await store.ScanAsync(cut),
            async () => await store.ScanAsync("cut/", after: cut),
            async () => await store.PutJsonAsync(cut, 1),
            async () => await store.GetJsonAsync<int>(cut),
            async () => await store.CompareAndSwapJsonAsync(cut, null, 1),
        ];
        foreach (Func<Task> call in calls)
            Assert.Contains("U+D83D at index 4", (await Assert.ThrowsAsync<InvalidRequestException>(call)).Message, StringComparison.Ordinal);

        await store.PutAsync("cut/\U0001F600", "whole");
        Assert.Equal("cut/\U0001F600", Assert.Single((await store.ScanAsync("cut/")).Entries).KeyText);
    }

    [Fact]
    public async Task Json_needs_no_type_information()
    {
        IKeyValueClient store = node.Remote;
        await store.PutJsonAsync("users/1", new User("Ada"));
        JsonEntry<User>? read = await store.GetJsonAsync<User>("users/1");
        Assert.Equal((new User("Ada"), """{"Name":"Ada"}"""), (read?.Value, read?.Stored.ValueText));
        Assert.True((await store.CompareAndSwapJsonAsync("users/1", read, new User("Bob"))).Succeeded);
        Assert.False((await store.CompareAndSwapJsonAsync("users/1", read, new User("Eve"))).Succeeded);
    }

    public sealed class OneNode : IAsyncLifetime
    {
        internal EngineCluster Cluster { get; private set; } = null!;

        public DEngineClient Remote { get; private set; } = null!;

        public IKeyValueClient Store(bool isRemote) => isRemote ? Remote : Cluster.Any.Client;

        public async Task InitializeAsync()
        {
            Cluster = await EngineCluster.StartAsync(1);
            Remote = DEngineClient.Connect($"http://{Cluster.EndpointOf(1)},requestTimeout=60s");
        }

        public async Task DisposeAsync()
        {
            await Remote.DisposeAsync();
            await Cluster.DisposeAsync();
        }
    }

    private sealed record User(string Name);
}
