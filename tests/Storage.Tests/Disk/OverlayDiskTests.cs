using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Disk;

public sealed class OverlayDiskTests : IDisposable
{
    private readonly SimulatedDisk _original = new();
    private readonly SimulatedDisk _own = new();
    private readonly OverlayDisk _copy;

    public OverlayDiskTests()
    {
        foreach (string name in (string[])["a", "b", "c"])
        {
            using IDiskFile file = _original.Create(name);
            file.Write(0, [(byte)name[0], 2, 3]);
        }

        _copy = new OverlayDisk(_original, ["a", "b"], _own);
    }

    public void Dispose()
    {
        _copy.Dispose();
        _own.Dispose();
        _original.Dispose();
    }

    [Fact]
    public void Reading_renaming_and_deleting_take_no_space_and_leave_the_original_alone()
    {
        _copy.Rename("a", "b");

        Assert.Equal(["b"], _copy.List());
        Assert.Equal([(byte)'a', 2, 3], Read("b"));
        Assert.Equal("a", _copy.OriginalOf("b"));
        _copy.Delete("b");
        Assert.Empty(_copy.List());
        Assert.Equal(["a", "b", "c"], _original.List());
        Assert.Equal(0, _own.UsedBytes);
    }

    [Fact]
    public void A_write_changes_the_copy_for_all_its_handles_and_never_the_original()
    {
        byte[] seen = new byte[3];
        using (IDiskFile reader = _copy.Open("a"))
        {
            using (IDiskFile writer = _copy.Open("a"))
            {
                _copy.Rename("a", "d");
                writer.Write(1, [9]);
            }

            reader.Read(0, seen);
        }

        Assert.Equal([(byte)'a', 9, 3], seen);
        Assert.Equal(seen, Read("d"));
        Assert.Null(_copy.OriginalOf("d"));
        Assert.Equal([(byte)'a', 2, 3], _original.Peek("a"));
        Assert.Equal((0, 0), (_original.OpenFiles, _own.UsedBytes));
    }

    [Fact]
    public void Truncated_or_skipped_bytes_read_as_zeros()
    {
        using (IDiskFile file = _copy.Open("a"))
        {
            file.SetLength(1);
            Assert.Equal([(byte)'a'], Read("a"));
            file.Write(4, [7]);
        }

        Assert.Equal([(byte)'a', 0, 0, 0, 7], Read("a"));
    }

    private byte[] Read(string name)
    {
        using IDiskFile file = _copy.Open(name);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes);
        return bytes;
    }
}
