using DEngine.Protocol.Log;
using DEngine.Simulation.Backups;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Tests.Backups;

public sealed class RestoreCheckerTests
{
    private readonly SimulatedWorld _world = new(PlainPlan.Create(), new RunScript());
    private readonly Backup _backup;

    public RestoreCheckerTests()
    {
        _world.Begin();
        _world.RunUntil(TimeSpan.FromSeconds(1));
        _world.Perform(new OperationStep(0, 1, ClientFunction.Write, "x") { Value = "1" });
        _world.RunUntil(TimeSpan.FromSeconds(2));
        _world.Perform(new BackupStep(0, IsOfDirectory: false));
        _backup = _world.Backups[0];
    }

    [Fact]
    public void A_correct_backup_passes() => _world.Restores.Check(_backup, addsOldNode: true);

    [Fact]
    public void A_truncated_backup_fails() => Fails(_backup with { Bytes = _backup.Bytes[..^1] }, "does not verify");

    [Fact]
    public void A_backup_that_ends_at_the_wrong_index_fails() => Fails(_backup with { Entries = [.. _backup.Entries.SkipLast(1)] }, "reports that it ends at");

    [Fact]
    public void A_backup_with_a_value_that_differs_from_the_model_fails()
    {
        Entry last = _backup.Entries[^1];
        var other = new Entry(last.Position, last.Kind, (byte[])[.. last.Payload.Span[..^1], (byte)'2']);
        Fails(_backup with { Entries = [.. _backup.Entries.SkipLast(1), other] }, "where the model has x = '2'");
    }

    private void Fails(Backup backup, string reason)
    {
        string message = Assert.Throws<ViolationException>(() => _world.Restores.Check(backup, addsOldNode: false)).Message;
        Assert.StartsWith("BAK", message, StringComparison.Ordinal);
        Assert.Contains(reason, message, StringComparison.Ordinal);
    }
}
