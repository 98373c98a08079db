using DEngine.Core.StateMachine.KeyValue;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class PageCheckerTests
{
    private const string Paged = "wait 50ms; c0 put x 1 length 200; until c0 ok; snapshot n1; wait 100ms";

    [Fact]
    public void A_page_exists_while_readers_need_it_and_is_not_read_on_the_loop()
    {
        var node = new Stage(Paged, "pages 128")[1];
        SimulatedPages pages = node.Pages!;
        Assert.True(pages.TryRead("x"u8, out _));

        pages.IsOnLoop = true;
        AssertViolation("PAGE", "on its loop", () => pages.Read(1, 0, new byte[1]));
        pages.IsOnLoop = false;
        node.Disk.Delete(PageName.Of(1));
        AssertViolation("PAGE", "a reader needs it", () => pages.TryRead("x"u8, out _));
    }

    [Fact]
    public void A_value_that_has_left_memory_is_in_a_page()
    {
        var copies = new PageCopies(new SimulatedDisk());
        var rows = new RowStore(rowsMax: 4, ValueLocation.Elsewhere);
        long address = rows.Add(new NewRow("x"u8, new byte[99], new RecordMetadata(1, 1, 1, 0), step: 0));
        AssertViolation("PAGE", "is in no page", () => copies.Load(rows.Table[address]));
    }

    [Fact]
    public void An_unreferenced_page_is_reported_as_a_leftover()
    {
        var node = new Stage(Paged, "pages 128")[1];
        Assert.Empty(node.Pages!.FindLeftovers(isLeader: true, images: 0));

        node.Disk.Create(PageName.Of(99)).Dispose();

        Assert.Contains("keeps page 99", node.Pages.FindLeftovers(isLeader: true, images: 0), StringComparison.Ordinal);
    }
}
