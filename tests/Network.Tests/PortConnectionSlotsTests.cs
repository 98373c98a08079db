using System.Net.Sockets;
using DEngine.Network.Limits;
using DEngine.Protocol.Primitives;

namespace DEngine.Network.Tests;

public sealed class PortConnectionSlotsTests : IDisposable
{
    private readonly Dictionary<Socket, string> _users = [];
    private readonly PortConnectionSlots _places;
    private readonly Socket[] _sockets = [.. Enumerable.Range(0, 12).Select(_ => NewSocket())];

    public PortConnectionSlotsTests() => _places = new(clientsMax: 2, spare: 1, socket => new Owner(_users.GetValueOrDefault(socket), null));

    private IEnumerable<int> Closed => Enumerable.Range(0, _sockets.Length).Where(number => _sockets[number].SafeHandle.IsClosed);

    public void Dispose() => Array.ForEach(_sockets, socket => socket.Dispose());

    [Fact]
    public void Clients_get_so_many_places_and_get_them_again()
    {
        Assert.Equal([true, true, false], _sockets[..3].Select(_places.Take).ToArray());
        _sockets[0].Dispose();
        Assert.True(_places.Take(_sockets[3]));
    }

    [Fact]
    public void A_member_needs_no_place_of_a_client()
    {
        _places.Take(_sockets[0]);
        _places.OnMember(_sockets[0], new NodeId(2));
        Assert.Equal(0, _places.Clients);
    }

    [Fact]
    public async Task Beyond_them_the_oldest_of_its_own_kind_gives_way()
    {
        foreach ((int number, Socket socket) in _sockets.Index())
        {
            _places.Take(socket);
            if (number == 2) _places.OnMember(socket, new NodeId(2));
            if (number is 3 or 4) _places.OnNonMember(socket);
            if (number is 5 or 6) await _places.OnHealthCheckAsync(socket);
        }

        Assert.Equal([3, 5, 7, 8, 9], Closed);
    }

    [Fact]
    public void The_owner_that_has_most_gives_its_oldest_connection_and_does_not_take_it_back()
    {
        Assert.Equal([true, true, false, true, false, false], ((string[])["noisy", "noisy", "noisy", "quiet", "noisy", "third"]).Select(Admit).ToArray());
        Assert.Equal([0, 2, 4, 5], Closed);

        bool Admit(string user, int number)
        {
            _users[_sockets[number]] = user;
            if (_places.Take(_sockets[number]) || _places.TryAdmit(_sockets[number])) return true;
            _sockets[number].Dispose();
            return false;
        }
    }

    [Fact]
    public void A_flood_does_not_push_another_owner_out_of_the_spare_places()
    {
        PortConnectionSlots places = new(clientsMax: 1, spare: 2, socket => new Owner(socket == _sockets[1] ? "root" : null, null));
        foreach (Socket socket in _sockets) places.Take(socket);
        Assert.Equal([2, 3, 4, 5, 6, 7, 8, 9], Closed);
    }

    [Fact]
    public void A_flood_from_its_own_address_closes_neither_an_administrator_nor_a_login_under_way()
    {
        PortConnectionSlots places = new(clientsMax: 1, spare: 2, static _ => new Owner(null, "gateway"), isLoggingIn: socket => socket == _sockets[2]);
        foreach (Socket socket in _sockets)
        {
            places.Take(socket);
            if (socket == _sockets[1]) places.OnAdministrator(socket);
        }

        Assert.Equal([3, 4, 5, 6, 7, 8, 9], Closed);
    }

    [Fact]
    public void The_limit_of_the_process_is_read_and_leaves_a_reserve()
    {
        string[] lines =
        [
            "Limit                     Soft Limit           Hard Limit           Units     ",
            "Max open files            1024                 524288               files     ",
        ];
        Assert.Equal(1024, DescriptorLimit.Parse(lines));
        Assert.Null(DescriptorLimit.Parse(["Max open files            unlimited            unlimited            files     "]));
        Assert.Equal(576, DescriptorLimit.Connections(10_000, 1024));
        Assert.Equal(1, DescriptorLimit.Connections(10_000, 100));
        Assert.Equal(500, DescriptorLimit.Connections(500, null));
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
}
