using System.Diagnostics;
using System.Globalization;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using DEngine.Tests.Shared;
using Microsoft.Extensions.DependencyInjection;
using Tickets;

namespace DEngine.Aspire.Tests;

/// <summary>examples/box-office, with real processes.</summary>
public sealed class BoxOfficeTests : IDisposable
{
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(5));
    private readonly DirectoryInfo _mailbox = Directory.CreateTempSubdirectory("dengine-mail-");
    private readonly DirectoryInfo _bank = Directory.CreateTempSubdirectory("dengine-bank-");

    public void Dispose()
    {
        _patience.Dispose();
        _mailbox.Delete(recursive: true);
        _bank.Delete(recursive: true);
    }

    [Fact]
    public async Task Despite_a_leader_kill_each_seat_is_sold_and_paid_once_and_mailed_and_holds_expire_and_the_feed_has_no_gap()
    {
        await using IDistributedApplicationTestingBuilder builder =
            await DistributedApplicationTestingBuilder.CreateAsync<Projects.Tickets_AppHost>(_patience.Token);
        IReadOnlyList<ProjectResource> instances = builder.Resources.OfType<DEngineResource>().Single().Instances;
        foreach (ProjectResource instance in instances)
            builder.CreateResourceBuilder(instance).WithEnvironment("Mailbox", _mailbox.FullName).WithEnvironment("Bank", _bank.FullName);
        await using DistributedApplication app = await builder.BuildAsync(_patience.Token);
        await app.StartAsync(_patience.Token);
        Task<string> report = ReadReportAsync(app, builder.Resources.Single(resource => resource.Name == "caller"));
        foreach (ProjectResource instance in instances) await app.ResourceNotifications.WaitForResourceHealthyAsync(instance.Name, _patience.Token);
        await using var client = DEngineClient.Connect($"{await app.GetConnectionStringAsync("office", _patience.Token)},requestTimeout=60s");
        IServiceClient seats = client.Service("seats");

        await SalesOf(seats).Take(10).CountAsync(_patience.Token);
        await KillLeaderAsync(app, instances);
        EventPosition afterKill = await seats.GetNewestPositionAsync(_patience.Token);

        // 210 holds, of which 200 were confirmed and 10 have expired.
        Assert.EndsWith("The feed had 420 events and 0 gaps: 200 seats sold, 10 holds expired", await report, StringComparison.Ordinal);
        Assert.Equal(420, (await seats.GetNewestPositionAsync(_patience.Token)).Number);
        Assert.True(afterKill.Number < 420, "The caller had finished before the leader was killed.");
        List<Sold> sales = await SalesOf(seats).Take(200).ToListAsync(_patience.Token);
        Assert.Distinct(sales.Select(sale => sale.Seat));
        Assert.Equal(200, _bank.GetFiles().Length);

        string[] tickets = [.. sales.Select(sale => $"Dear {sale.Guest}, seat {sale.Seat} is yours.\n").Order()];
        await Waiting.UntilAsync(() => Mails().SequenceEqual(tickets), () => string.Concat(Mails()));
    }

    private IEnumerable<string> Mails() => _mailbox.EnumerateFiles().Select(file => File.ReadAllText(file.FullName)).Order();

    private IAsyncEnumerable<Sold> SalesOf(IServiceClient seats) =>
        seats.ReadEventsAsync(cancellationToken: _patience.Token).Select(happened => happened.Is(out Sold? sale) ? sale : null).OfType<Sold>();

    /// <summary>Returns the caller's summary line, or the first line of its unhandled exception.</summary>
    private async Task<string> ReadReportAsync(DistributedApplication app, IResource caller) =>
        await app.Services.GetRequiredService<ResourceLoggerService>().WatchAsync(caller).SelectMany(lines => lines).Select(line => line.Content)
            .FirstAsync(line => line.Contains("The feed", StringComparison.Ordinal) || line.Contains("Unhandled", StringComparison.Ordinal), _patience.Token);

    private async Task KillLeaderAsync(DistributedApplication app, IReadOnlyList<ProjectResource> instances)
    {
        for (int at = 0; ; at = (at + 1) % instances.Count)
        {
            using HttpClient node = app.CreateHttpClient(instances[at].Name, "dengine");
            using HttpResponseMessage response = await node.GetAsync(new Uri("/primary", UriKind.Relative), _patience.Token);
            if (!response.IsSuccessStatusCode) continue;

            // Aspire reports the process id of `dotnet run`. The instance is a child of that process.
            Assert.True(app.ResourceNotifications.TryGetCurrentState(instances[at].Name, out ResourceEvent? leader));
            object? id = leader.Snapshot.Properties.Single(property => property.Name == "executable.pid").Value;
            using var process = Process.GetProcessById(Convert.ToInt32(id, CultureInfo.InvariantCulture));
            process.Kill(entireProcessTree: true);
            await app.ResourceNotifications.WaitForResourceAsync(instances[at].Name, KnownResourceStates.TerminalStates, _patience.Token);
            return;
        }
    }
}
