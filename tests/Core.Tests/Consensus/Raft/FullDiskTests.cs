namespace DEngine.Core.Tests.Raft;

public sealed class FullDiskTests
{
    /// <summary>The disk reports free space before it has completed its pending writes.</summary>
    [Fact]
    public void A_leader_whose_full_disk_has_free_space_again_keeps_leading()
    {
        var cluster = new Cluster(3);
        Member leader = cluster.Elect(1);
        for (uint id = 1; id <= 3; id++) cluster[id].DiskIsSlow = cluster[id].Raft.IsStorageFull = true;
        leader.Propose(1);
        cluster.Run();
        for (int i = 0; i < 100; i++)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }

        Assert.True(leader.Raft.IsLeader);
        leader.Raft.IsStorageFull = false;
        leader.Tick();
        Assert.True(leader.Raft.IsLeader);
    }
}
