using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Archive;

public sealed class CopiedDiskTests : IDisposable
{
    private readonly TestArchiveDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Fact]
    public async Task A_restore_asks_which_of_two_histories_that_were_written_side_by_side_is_meant()
    {
        await using EngineCluster original = await EngineCluster.StartAsync(1, _place.Configure);
        await using var copy = new EngineCluster(1, _place.Configure);
        await _place.UntilArchivedAsync(1);
        long before = await original.Any.Client.PutAsync("who", "original");
        await _place.UntilArchivedAsync(before);
        await original.StopNodeAsync(1);
        foreach (string file in Directory.GetFiles(original.DirectoryOf(1), "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(copy.DirectoryOf(1), Path.GetRelativePath(original.DirectoryOf(1), file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }

        await original.StartNodeAsync(1);
        string own = (await _place.UntilArchivedAsync(await WriteAsync(original, "original", 10))).History;
        await TestArchiveDirectory.HideRollbackAsync(copy);
        await copy.StartNodeAsync(1);
        RestorableSpan copied = await _place.UntilArchivedAsync(await WriteAsync(copy, "copy", 1), span => span.History != own);

        // Each cluster's date may be a little off, so the two must overlap by more than that.
        await EngineCluster.UntilAsync(async () =>
            (await _place.UntilArchivedAsync(await WriteAsync(original, "original", 1), span => span.History == own)).LastTime > copied.LastTime.AddSeconds(1));
        await original.StopNodeAsync(1);
        long onlyInCopy = await WriteAsync(copy, "copy", 50);
        await _place.UntilArchivedAsync(onlyInCopy, span => span.History != own);

        foreach (RestorePoint point in new RestorePoint[] { new(), new() { Revision = onlyInCopy } })
            Assert.Contains(
                $"--lineage {own}", (await Assert.ThrowsAsync<RestorePointException>(() => _place.SaveAsync(point))).Message, StringComparison.Ordinal);
        Assert.StartsWith("who=original", await _place.DescribeAsync(new() { History = own }), StringComparison.Ordinal);
        Assert.StartsWith("who=original", await _place.DescribeAsync(new() { Revision = before }), StringComparison.Ordinal);
    }

    private static async Task<long> WriteAsync(EngineCluster cluster, string who, int count)
    {
        long revision = 0;
        for (int i = 0; i < count; i++) revision = await cluster.Any.Client.PutAsync("who", who);
        return revision;
    }
}
