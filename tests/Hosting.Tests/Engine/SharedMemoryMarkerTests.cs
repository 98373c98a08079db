using DEngine.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Engine;

public sealed class SharedMemoryMarkerTests
{
    [Fact]
    public void The_marker_is_found_by_the_next_process_on_the_same_data_directory_until_it_is_removed()
    {
        string memory = Directory.CreateTempSubdirectory("dengine-test-").FullName;
        try
        {
            var note = new SharedMemoryMarker(memory, new NodeIdentity(7));
            note.Remove();
            Assert.False(note.IsThere);
            note.Write();
            note.Write();
            Assert.True(new SharedMemoryMarker(memory, new NodeIdentity(7)).IsThere);
            Assert.False(new SharedMemoryMarker(memory, new NodeIdentity(8)).IsThere);
            note.Remove();
            Assert.False(note.IsThere);
        }
        finally
        {
            Directory.Delete(memory, recursive: true);
        }
    }

    [Fact]
    public void A_machine_without_a_shared_memory_directory_keeps_no_marker()
    {
        var note = new SharedMemoryMarker("/nowhere/at/all", new NodeIdentity(7));
        note.Write();
        note.Remove();
        Assert.False(note.IsThere);
    }
}
