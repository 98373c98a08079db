using DEngine.Hosting.Tests.Engine;
using static DEngine.Hosting.Tests.Services.Shops;

namespace DEngine.Hosting.Tests.Services;

/// <summary>One follower runs the next release of an application, and the leader still runs the previous one.</summary>
public sealed class RolloutRejectionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_caller_with_new_code_is_advised_to_finish_the_rollout_and_succeeds_afterwards(bool isRemote)
    {
        await using var cluster = new EngineCluster(3) { StateMachines = { ["till"] = () => new OldTill() } };
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await leader.Service("till").SendAsync(new OldBuy(1));
        cluster.StateMachines["till"] = () => new NewTill();
        cluster.StateMachines["extra"] = () => new OldTill();
        int first = ((int)leader.NodeId % 3) + 1, second = (first % 3) + 1;
        EmbeddedEngine updated = await UpdateAsync(first);
        await using DEngineClient client = cluster.ClientAt(first);
        IServiceClient Named(string name) => isRemote ? client.Service(name) : updated.Service(name);

        await AssertRejectedAsync(Named("till").SendAsync(new Refund(1)), ErrorCodes.InvalidRequest, "dengine machine raise till");
        await AssertRejectedAsync(Named("extra").SendAsync(new OldBuy(1)), ErrorCodes.InvalidRequest, "does not have the state machine \"extra\"");
        await AssertRejectedAsync(Named("till").SendAsync(new Steal()), ErrorCodes.NotFound, "no such message");
        var rejection = await Assert.ThrowsAsync<InvalidRequestException>(async () => await Named("till").SendAsync(new NewBuy(1, "gift")));
        Assert.Contains("dengine machine raise till", rejection.Message, StringComparison.Ordinal);
        Assert.True(rejection.IsConfidential);

        await UpdateAsync(second);
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => leader.TransferLeadershipAsync((uint)first)) is null);
        await UpdateAsync((int)leader.NodeId);
        Assert.Equal(2, await updated.RaiseVersionAsync("till"));
        Assert.Equal(0, await Named("till").SendAsync(new Refund(1)));

        async Task<EmbeddedEngine> UpdateAsync(int node)
        {
            await cluster.StopNodeAsync(node);
            EmbeddedEngine engine = await cluster.StartNodeAsync(node);
            EmbeddedEngine leading = await cluster.LeaderAsync();
            await EngineCluster.UntilAsync(async () =>
                (await leading.GetStateMachinesAsync())
                    .Single(machine => machine.Name == "till").Members.Any(member => member.NodeId == node && member.Version == 2));
            return engine;
        }
    }

    [MessageName("Buy")]
    private sealed record OldBuy(int Count) : ICommand<int>;

    [MessageName("Buy")]
    private sealed record NewBuy(int Count, string? Note = null) : ICommand<int>;

    private sealed record Refund(int Count) : ICommand<int>;

    private sealed record Steal : ICommand<int>;

    private sealed class OldTill : ReplicatedService<int>
    {
        public OldTill()
            : base(0, version: 1) => AddCommand<OldBuy, int>((sold, buy, _) => (sold + buy.Count, sold + buy.Count)).Expose();
    }

    private sealed class NewTill : ReplicatedService<int>
    {
        public NewTill()
            : base(0, version: 2)
        {
            AddCommand<NewBuy, int>((sold, buy, _) => (sold + buy.Count, sold + buy.Count)).Expose();
            AddCommand<Refund, int>((sold, refund, _) => (sold - refund.Count, sold - refund.Count)).Expose();
        }
    }
}
