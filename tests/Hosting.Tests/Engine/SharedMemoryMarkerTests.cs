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
            var marker = new SharedMemoryMarker(memory, new NodeIdentity(7));
            marker.Remove();
            Assert.False(marker.IsThere);
            marker.Write();
            marker.Write();
            Assert.True(new SharedMemoryMarker(memory, new NodeIdentity(7)).IsThere);
            Assert.False(new SharedMemoryMarker(memory, new NodeIdentity(8)).IsThere);
            marker.Remove();
            Assert.False(marker.IsThere);
        }
        finally
        {
            Directory.Delete(memory, recursive: true);
        }
    }

    [Fact]
    public void A_machine_without_a_shared_memory_directory_keeps_no_marker()
    {
        var marker = new SharedMemoryMarker("/nowhere/at/all", new NodeIdentity(7));
        marker.Write();
        marker.Remove();
        Assert.False(marker.IsThere);
    }
}
