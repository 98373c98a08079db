using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Machines;

public sealed class EngineDateTests
{
    [Fact]
    public async Task The_first_command_after_an_upgrade_and_after_a_restore_has_the_date_of_the_system_clock()
    {
        using var backup = new MemoryStream();
        await using (var old = new EngineCluster(1) { KnownLevel = FeatureLevel.Third, StateMachines = { ["dates"] = () => new Dates() } })
        {
            await (await old.StartNodeAsync(1)).Client.PutAsync("a", "1");
            await old.StopNodeAsync(1);
            old.KnownLevel = FeatureLevel.Newest;
            await old.StartNodeAsync(1);
            EmbeddedEngine updated = await old.LeaderAsync();
            await updated.UpgradeAsync();
            await AssertDateAsync(updated);
            await updated.WriteSnapshotAsync(backup);
        }

        await using var cluster = new EngineCluster(1) { StateMachines = { ["dates"] = () => new Dates() } };
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await AssertDateAsync(await cluster.StartNodeAsync(1));
    }

    private static async Task AssertDateAsync(EmbeddedEngine engine)
    {
        DateTimeOffset asked = DateTimeOffset.UtcNow, date = await engine.StateMachine<Dates>().ProposeAsync(0);
        Assert.InRange(date, asked.AddSeconds(-1), DateTimeOffset.UtcNow.AddSeconds(1));
    }

    private sealed class Dates() : JsonStateMachine<int, int, DateTimeOffset>(0)
    {
        protected override (int, DateTimeOffset) Apply(int state, int command, ApplyContext context) => (state, context.UtcNow);
    }
}
