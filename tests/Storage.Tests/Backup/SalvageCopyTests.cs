using DEngine.Core.Persistence;
using DEngine.Storage.Backups.Salvaging;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Backups;

public sealed class SalvageCopyTests : IDiskFaults
{
    private const int BadBlock = 8192, BlockBytes = 4096;

    public DiskFault Before(in DiskOperation operation) =>
        operation is { Kind: DiskOperationKind.Read, Offset: <= BadBlock } && operation.Offset + operation.Length > BadBlock
            ? new DiskFault(DiskFaultKind.IoError)
            : DiskFault.None;

    [Fact]
    public void A_block_that_the_disk_cannot_read_costs_only_that_block_and_is_reported()
    {
        using SimulatedDisk source = new(this), copy = new();
        byte[] bytes = [.. Enumerable.Repeat((byte)7, 20_000)];
        using (IDiskFile file = source.Create("a.page")) file.Write(0, bytes);
        var salvage = new Salvage();

        string missing = salvage.Run(() =>
        {
            salvage.Copy(source, ["a.page"], copy);
            return "";
        });

        bytes.AsSpan(BadBlock, BlockBytes).Clear();
        Assert.Equal(bytes, copy.Peek("a.page"));
        Assert.Equal("The disk cannot read parts of a.page", missing);
    }

    [Fact]
    public void A_salvage_that_omits_the_log_still_warns_about_a_lost_state_machine()
    {
        const string Warning = "The state of \"orders\" is lost";
        var salvage = new Salvage();
        Assert.Equal(Warning, salvage.Run(() => salvage.OmitsLog ? Warning : throw new StorageDamagedException("The log cannot be opened.")));
    }
}
