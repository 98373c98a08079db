using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Tests.Machines;

public sealed class WarehouseModelTests
{
    [Theory]
    [InlineData("3", "the model says 2")]
    [InlineData("2", "the model has the counts 0 2 0 0")]
    public void A_wrong_reply_or_a_command_without_effect_fails(string reply, string reason)
    {
        var untouched = (Warehouse)Warehouse.Own.Create();
        byte[] command = untouched.Encode(new Warehouse.Movement(Item: 1, Change: 2));
        var applied = new Applied<IStateMachine, byte[], byte[]>(new ApplyContext(1), command, System.Text.Encoding.UTF8.GetBytes(reply), untouched);
        Assert.StartsWith(reason, Assert.Throws<InvalidOperationException>(() => new WarehouseModel().Check(applied)).Message, StringComparison.Ordinal);
    }
}
