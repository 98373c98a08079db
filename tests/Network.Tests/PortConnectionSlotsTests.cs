using System.Net.Sockets;
using DEngine.Network.Limits;
using DEngine.Protocol.Primitives;

namespace DEngine.Network.Tests;

public sealed class PortConnectionSlotsTests : IDisposable
{
    private readonly Dictionary<Socket, string> _users = [];
    private readonly PortConnectionSlots _slots;
    private readonly Socket[] _sockets = [.. Enumerable.Range(0, 12).Select(_ => NewSocket())];

    public PortConnectionSlotsTests() => _slots = new(clientsMax: 2, spare: 1, socket => new Owner(_users.GetValueOrDefault(socket), null));

    private IEnumerable<int> Closed => Enumerable.Range(0, _sockets.Length).Where(number => _sockets[number].SafeHandle.IsClosed);

    public void Dispose() => Array.ForEach(_sockets, socket => socket.Dispose());

    [Fact]
    public void Clients_get_a_limited_number_of_slots_and_freed_slots_are_reused()
    {
        Assert.Equal([true, true, false], _sockets[..3].Select(_slots.Take).ToArray());
        _sockets[0].Dispose();
        Assert.True(_slots.Take(_sockets[3]));
    }

    [Fact]
    public void A_member_does_not_use_a_client_slot()
    {
        _slots.Take(_sockets[0]);
        _slots.OnMember(_sockets[0], new NodeId(2));
        Assert.Equal(0, _slots.Clients);
    }

    [Fact]
    public async Task Beyond_the_client_slots_a_new_connection_evicts_the_oldest_of_its_own_kind()
    {
        foreach ((int number, Socket socket) in _sockets.Index())
        {
            _slots.Take(socket);
            if (number == 2) _slots.OnMember(socket, new NodeId(2));
            if (number is 3 or 4) _slots.OnNonMember(socket);
            if (number is 5 or 6) await _slots.OnHealthCheckAsync(socket);
        }

        Assert.Equal([3, 5, 7, 8, 9], Closed);
    }

    [Fact]
    public void The_owner_with_the_most_connections_loses_its_oldest_and_cannot_take_the_slot_back()
    {
        Assert.Equal([true, true, false, true, false, false], ((string[])["noisy", "noisy", "noisy", "quiet", "noisy", "third"]).Select(Admit).ToArray());
        Assert.Equal([0, 2, 4, 5], Closed);

        bool Admit(string user, int number)
        {
            _users[_sockets[number]] = user;
            if (_slots.Take(_sockets[number]) || _slots.TryAdmit(_sockets[number])) return true;
            _sockets[number].Dispose();
            return false;
        }
    }

    [Fact]
    public void A_flood_does_not_push_another_owner_out_of_the_spare_slots()
    {
        PortConnectionSlots places = new(clientsMax: 1, spare: 2, socket => new Owner(socket == _sockets[1] ? "root" : null, null));
        foreach (Socket socket in _sockets) places.Take(socket);
        Assert.Equal([2, 3, 4, 5, 6, 7, 8, 9], Closed);
    }

    [Fact]
    public void A_flood_from_the_same_address_closes_neither_an_administrator_nor_a_connection_that_is_authenticating()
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
    public void The_file_descriptor_limit_is_parsed_and_a_reserve_is_kept()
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
