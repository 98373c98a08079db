using DEngine.Core.Members;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Wire;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Members;

/// <summary>The network gets new routes after every change, and only after a change (Z11).</summary>
public sealed class RouteChangeTests
{
    private readonly ScriptedRaft _n1 = new("1 2 3a");
    private readonly AddressBook _book;

    public RouteChangeTests()
    {
        _book = new AddressBook(_n1.Raft, _n1, nonMemberRetention: Ms(1000));
        _book.Refresh(Ms(0));
    }

    [Fact]
    public void A_member_has_no_route_until_it_announces_an_address()
    {
        Assert.Equal([N2], _n1.Routes.Select(route => route.Peer));
        _n1.Admits(3, StampOf(3) with { Address = "said:1" }, MessageKind.Heartbeat);
        _book.Refresh(Ms(0));
        Assert.Equal("said:1", _book.AddressOf(N3));
    }

    [Fact]
    public void Nothing_is_published_while_nothing_changes()
    {
        _book.Keep(N4, "hint:1");
        _book.Keep(N4, "hint:1");
        _book.Keep(N4);
        _book.Refresh(Ms(999));
        Assert.Equal(2, _n1.RouteChanges);
    }

    [Fact]
    public void Only_non_members_whose_time_has_expired_are_removed()
    {
        _book.Keep(N3, "first:1");
        _book.Refresh(Ms(1));
        _book.Keep(N4, "second:1");
        _book.Refresh(Ms(1000));
        Assert.Equal((null, "second:1"), (_book.AddressOf(N3), _book.AddressOf(N4)));
    }

    [Fact]
    public void A_non_member_without_a_hint_is_reached_at_the_address_that_it_announces()
    {
        _n1.Admits(4, StampOf(4) with { Address = "said:1" }, MessageKind.Heartbeat);
        _book.Refresh(Ms(0));
        Assert.Null(_book.AddressOf(N4));
        _book.Keep(N4);
        Assert.Equal("said:1", _book.AddressOf(N4));
    }

    [Fact]
    public void A_hint_comes_before_the_logs_address_only_when_it_is_tried()
    {
        _book.Keep(N2, "hint:1");
        _book.Keep(N2, "hint:1");
        Assert.Equal("n2:1", _book.AddressOf(N2));
        Assert.False(_book.TryPreferredAddress(N2, "hint:1"));
        Assert.Equal("hint:1", _book.AddressOf(N2));
        _n1.Connections[N2] = "hint:1";
        Assert.True(_book.TryPreferredAddress(N2, "hint:1"));
    }
}
