using System.Collections.Concurrent;
using DEngine.Hosting.Tests.Engine;
using Tickets;

namespace DEngine.Hosting.Tests.Calls;

/// <summary>The service of examples/box-office on real nodes, with a bank that charges a key once.</summary>
public sealed class BoxOfficeTests : IDisposable
{
    private const string Name = "seats";
    private const int Seats = 200;

    private readonly DirectoryInfo _restored = Directory.CreateTempSubdirectory("dengine-restored-");
    private readonly Guid[] _orders = [.. Enumerable.Range(0, Seats + 1).Select(_ => Guid.NewGuid())];
    private readonly ConcurrentDictionary<string, int> _paidSeats = new();
    private readonly ConcurrentDictionary<int, bool> _unanswered = new();
    private readonly ConcurrentQueue<Exception> _fatal = NodeWatch.FatalErrors();
    private volatile bool _isDown;

    public void Dispose() => _restored.Delete(recursive: true);

    [Fact]
    public async Task Each_seat_is_paid_once_through_a_killed_leader_a_bank_outage_and_a_restore()
    {
        using var backup = new MemoryStream();
        await using (EmbeddedTestCluster cluster = await StartAsync(root: null))
        {
            await BuyAsync(cluster, 1, 50);
            await UntilSoldAsync(cluster, 50);

            // The backup has sold seats, and payments that are pending.
            _isDown = true;
            await BuyAsync(cluster, 51, 100);
            await Waiting.UntilAsync(() => _unanswered.Count == 50);
            await cluster.Running[0].WriteSnapshotAsync(backup);

            EmbeddedEngine leader = await cluster.WaitForLeaderAsync();
            await Assert.ThrowsAsync<ObjectDisposedException>(() => leader.Parts.Store.Service.Loop.CallAsync<bool>((_, _) => throw new CrashException()));
            await leader.Completion.WaitAsync(Waiting.Limit);
            await cluster.WaitForLeaderAsync();
            await BuyAsync(cluster, 101, 150);
            await Waiting.UntilAsync(() => _unanswered.Count == 100);
            _isDown = false;
            await UntilSoldAsync(cluster, 150);
        }

        for (uint node = 1; node <= 3; node++) await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup.ToArray()), _restored.FullName, node);
        await using (EmbeddedTestCluster cluster = await StartAsync(_restored.FullName))
        {
            // The bank has the money for seats 101 to 150, which the backup shows as free.
            Assert.Equal(101, await cluster.Running[0].Service(Name).QueryAsync(new FindSeat()));
            await BuyAsync(cluster, 1, Seats);
            await UntilSoldAsync(cluster, Seats);
        }

        Assert.Equal(Enumerable.Range(1, Seats), _paidSeats.Values.Order());
        Assert.IsType<CrashException>(await NodeWatch.TakeAsync(_fatal));
    }

    private static Task UntilSoldAsync(EmbeddedTestCluster cluster, int count) => Waiting.UntilAsync(() =>
        cluster.Running.All(engine => engine.StateMachine<BoxOffice>().Local.State.Bookings.Values.Count(booking => booking.Receipt is not null) == count));

    /// <summary>Buys seats. Each customer sends the same commands on every call, and knows only their replies.</summary>
    private Task BuyAsync(EmbeddedTestCluster cluster, int first, int last) => Task.WhenAll(Enumerable.Range(first, last - first + 1).Select(async seat =>
    {
        IServiceClient office = cluster.Running[seat % cluster.Running.Count].Service(Name);
        Reservation? held = await office.SendAsync(new Hold(seat, $"guest {seat}", Seconds: 600), idempotencyKey: $"{_orders[seat]}");
        Assert.True(await office.SendAsync(new Confirm(seat, held!.Id, _orders[seat], "valid")));
    }));

    private Task<EmbeddedTestCluster> StartAsync(string? root) => LoggedCluster.StartAsync(3, new EngineServices
    {
        StateMachines = { [Name] = () => new BoxOffice() },
        Calls = { [Name] = new CallHandlers().Add<Charge, Receipt>(ChargeAsync, new() { PauseMax = TimeSpan.FromMilliseconds(200) }) },
        RequestTimeout = Waiting.Limit,
        OnFatal = _fatal.Enqueue,
    }, options =>
    {
        EngineCluster.Quick(options);
        options.Cluster.DbRootDir = root ?? options.Cluster.DbRootDir;
    });

    /// <summary>During the bank's outage, the requests for even seats still reach it, and only their responses are lost.</summary>
    private Task<Receipt> ChargeAsync(Charge charge, CallAttempt attempt, CancellationToken cancellationToken)
    {
        bool isDown = _isDown;
        if (!isDown || charge.Seat % 2 == 0) _paidSeats[attempt.Key] = charge.Seat;
        if (!isDown) return Task.FromResult(new Receipt(attempt.Key));
        _unanswered[charge.Seat] = true;
        throw new IOException("The bank does not answer.");
    }

    private sealed class CrashException : Exception;
}
