using DEngine.Core.Identity;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Raft;

/// <summary>
/// Copies of the directories of running nodes are started elsewhere, as when machines are cloned for a test. The copies use the next
/// incarnation of each directory, while the original nodes keep running (Z4).
/// </summary>
public sealed class CopiedDirectoryTests
{
    private readonly Cluster _cluster = new(3, isForming: true);

    [Fact]
    public void Copies_disturb_no_running_node()
    {
        Member leader = _cluster.Elect(1);
        for (int i = 0; i < 20; i++)
        {
            _cluster.RunHeartbeat(1);
            _cluster.Run();
            for (uint copy = 1; copy <= 3; copy++)
            {
                for (uint to = 1; to <= 3; to++)
                {
                    if (to != copy) _cluster.Deliver(copy, NextIncarnationOf(copy), to, new PreVoteRequest(leader.Raft.Term + 1, leader.Raft.Log.Last));
                }
            }
        }

        Assert.True(leader.Raft.IsLeader);
        leader.Propose(1);
        _cluster.Run();
        _cluster.RunHeartbeat(1);
        _cluster.Run();
        for (uint id = 1; id <= 3; id++)
        {
            Assert.Equal(DirectoryStatus.Member, _cluster[id].Raft.Standing);
            Assert.Equal(leader.Raft.Log.LastIndex, _cluster[id].Raft.CommitIndex);
        }
    }

    [Fact]
    public void The_acknowledgments_of_a_directory_stop_counting_when_a_stale_copy_of_it_sends_a_message()
    {
        Member leader = _cluster.Elect(1);
        _cluster.Cut(3);
        leader.DiskIsSlow = true;
        long proposed = leader.Propose(1).Index;
        _cluster.Run();
        Assert.Equal(proposed, leader.Raft.Peers[0].Match);

        DirectoryStamp known = _cluster[2].Raft.Stamp;
        DirectoryStamp image = known with { Incarnation = known.Incarnation with { Nonce = known.Incarnation.Nonce + 1 } };
        _cluster.Deliver(2, image, 1, new PreVoteRequest(leader.Raft.Term + 1, default));
        leader.CompleteAllTickets();
        Assert.Equal(proposed - 1, leader.Raft.CommitIndex);
    }

    /// <summary>
    /// Followers never contact each other, so each seems silent to the other once the leader is gone. A node must not conclude from that silence that the
    /// other follower has restarted, and accept a copy in its place.
    /// </summary>
    [Fact]
    public void A_copy_of_a_follower_takes_no_majority_away_when_the_leader_dies()
    {
        StartWithLeader();
        SendFromCopy(of: 2, to: 3);
        _cluster.Cut(1);
        _cluster.Pass(_cluster.Options.ElectionTimeoutMin);
        SendFromCopy(of: 2, to: 3);
        ExpectLeaderOf(2, 3);
    }

    [Fact]
    public void A_copy_of_one_node_that_contacts_another_after_a_restart_takes_no_vote_away()
    {
        StartWithLeader();
        Restart(3);
        SendFromCopy(of: 2, to: 3);
        RunHeartbeat(3);
        _cluster.Cut(1);
        ExpectLeaderOf(2, 3);
    }

    [Fact]
    public void Copies_that_contact_a_restarted_node_first_do_not_take_the_cluster_down()
    {
        StartWithLeader();
        Restart(3);
        SendFromCopy(of: 1, to: 3);
        SendFromCopy(of: 2, to: 3);
        RunHeartbeat(10);
        ExpectLeaderOf(1, 2, 3);
    }

    /// <summary>The process that responds at the address has replaced the previous one, so its requests must get responses.</summary>
    [Fact]
    public void The_new_incarnation_of_a_restarted_node_is_accepted_immediately()
    {
        StartWithLeader();
        Restart(3);
        _cluster.RunHeartbeat(1);
        _cluster.Run();
        Assert.Contains(_cluster[1].Raft.Membership.Members.ToArray(), member => member.Id.Value == 3 && member.Incarnation == _cluster[3].Raft.Incarnation);
    }

    private void StartWithLeader()
    {
        _cluster.Elect(1);
        RunHeartbeat(5);
    }

    private void Restart(uint id)
    {
        _cluster[id].Restart();
        _cluster[id].Pump();
    }

    private void RunHeartbeat(int times)
    {
        for (int i = 0; i < times; i++)
        {
            _cluster.RunHeartbeat(1);
            _cluster.Run();
        }
    }

    private void SendFromCopy(uint of, uint to)
    {
        _cluster.Deliver(of, NextIncarnationOf(of), to, new PreVoteRequest(_cluster[of].Raft.Term + 1, _cluster[of].Raft.Log.Last));
        _cluster.Mail.RemoveAll(letter => letter.To == of && letter.From == to);
    }

    private void ExpectLeaderOf(params uint[] ids)
    {
        for (int i = 0; i < 5 && !Array.Exists(ids, id => _cluster[id].Raft.IsLeader); i++)
        {
            _cluster.Campaign(ids[i % ids.Length]);
            _cluster.Run();
        }

        Assert.Contains(ids, id => _cluster[id].Raft.IsLeader);
        Assert.All(ids, id => Assert.Equal(DirectoryStatus.Member, _cluster[id].Raft.Standing));
    }

    private DirectoryStamp NextIncarnationOf(uint id)
    {
        DirectoryStamp stamp = _cluster[id].Raft.Stamp;
        Incarnation running = stamp.Incarnation;
        return stamp with { Incarnation = new Incarnation(running.Starts + 1, 0xC0B1, running.Level), Past = stamp.Past.After(running) };
    }
}
