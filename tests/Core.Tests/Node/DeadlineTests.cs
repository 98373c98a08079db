using DEngine.Core.Nodes;

namespace DEngine.Core.Tests.Nodes;

/// <summary>Covers when a node's loop may sleep.</summary>
public sealed class DeadlineTests
{
    [Fact]
    public void A_node_does_not_sleep_while_it_has_something_to_persist()
    {
        Node node = new LoneNode().Start(voters: 3);
        node.Pump(TimeSpan.Zero);
        Assert.True(node.NextDeadline > TimeSpan.Zero);
        node.Raft.Effects.Persist.DropBefore = 1;
        Assert.Equal(TimeSpan.Zero, node.NextDeadline);
    }
}
