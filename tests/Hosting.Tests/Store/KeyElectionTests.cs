using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

public sealed class KeyElectionTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    private readonly IKeyValueClient _store = node.Store;

    [Fact]
    public async Task An_observer_sees_each_leader_and_each_proclaimed_value_once_however_late_it_reads()
    {
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        await using IAsyncEnumerator<KeyValueEntry?> observed = _store.ObserveElectionAsync("mayor").GetAsyncEnumerator(timeout.Token);
        Assert.Null(await NextAsync(observed));

        await using KeyLeadership ada = await CampaignAsync("mayor", "ada");
        Task<KeyLeadership> candidate = CampaignAsync("mayor", "bob");
        await node.UntilQueuedAsync("mayor", 2);
        await ada.ProclaimAsync("ada, moved");
        KeyValueEntry? leader = await _store.GetElectionLeaderAsync("mayor");
        Assert.Equal((ada.Key, "ada, moved", ada.FencingNumber, false), (leader?.KeyText, leader?.ValueText, leader?.CreateRevision, candidate.IsCompleted));
        await ada.ResignAsync();
        await (await candidate).ResignAsync();

        foreach (string? expected in new[] { "ada", "ada, moved", "bob", null }) Assert.Equal(expected, await NextAsync(observed));
        Assert.Null(await _store.GetElectionLeaderAsync("mayor"));
    }

    [Fact]
    public async Task An_observer_that_has_fallen_behind_a_compaction_continues_with_the_current_leader()
    {
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        await using KeyLeadership leader = await CampaignAsync("chair", "1");
        await using IAsyncEnumerator<KeyValueEntry?> observed = _store.ObserveElectionAsync("chair", timeout.Token).GetAsyncEnumerator();
        Assert.Equal("1", await NextAsync(observed));

        await leader.ProclaimAsync("2");
        await leader.ProclaimAsync("3");
        await node.CompactAsync();

        Assert.Equal("3", await NextAsync(observed));
        await leader.ProclaimAsync("4");
        Assert.Equal("4", await NextAsync(observed));
    }

    [Fact]
    public async Task A_leader_that_has_been_deposed_proclaims_nothing()
    {
        await using KeyLeadership deposed = await CampaignAsync("king", "old");
        await _store.DeleteAsync(deposed.Key);

        await Assert.ThrowsAsync<KeyLockLostException>(() => deposed.ProclaimAsync("back").AsTask());

        Assert.True(deposed.Lost.IsCancellationRequested);
        Assert.Null(await _store.GetElectionLeaderAsync("king"));
    }

    private static async Task<string?> NextAsync(IAsyncEnumerator<KeyValueEntry?> observed)
    {
        Assert.True(await observed.MoveNextAsync());
        return observed.Current?.ValueText;
    }

    private Task<KeyLeadership> CampaignAsync(string name, string value) =>
        _store.CampaignAsync(name, value, new KeyLockOptions { TimeToLive = TimeSpan.FromHours(1) }).AsTask().WaitAsync(EngineCluster.WaitLimit);
}
