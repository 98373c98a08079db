using DEngine;
using Tickets;

const int ToBuy = 200, ToAbandon = 10;

// Aspire sets this variable. The timeout allows for a leader election, during which the client retries requests automatically.
string nodes = Environment.GetEnvironmentVariable("ConnectionStrings__office") ?? "127.0.0.1:9081,127.0.0.1:9082,127.0.0.1:9083";
await using var client = DEngineClient.Connect($"{nodes},requestTimeout=60s");
IServiceClient seats = client.Service("seats");
string guest = $"guest-{Guid.NewGuid().ToString()[..4]}";

Task following = FollowAsync(await seats.GetNewestPositionAsync());
for (int count = 0; count < ToAbandon; count++) await HoldAsync(seconds: 3);
for (int bought = 1; bought <= ToBuy; bought++)
{
    (int seat, Reservation reservation) = await HoldAsync(seconds: 120);
    await Task.Delay(50); // Simulates the guest entering card details.
    var confirm = new Confirm(seat, reservation.Id, OrderId: Guid.NewGuid(), Card: "valid");
    if (!await seats.SendAsync(confirm)) throw new TimeoutException($"The hold on seat {seat} has expired.");
    if (bought % 50 == 0) Console.WriteLine($"{guest} has ordered {bought} seats");
}

await following;

// Another guest may take the seat between the query and the command.
async Task<(int Seat, Reservation Reservation)> HoldAsync(int seconds)
{
    while (await seats.QueryAsync(new FindSeat()) is { } seat)
    {
        if (await seats.SendAsync(new Hold(seat, guest, seconds)) is { } reservation) return (seat, reservation);
    }

    throw new InvalidOperationException("The hall is sold out.");
}

async Task FollowAsync(EventPosition start)
{
    (int sold, int expired, int gaps, long last) = (0, 0, 0, start.Number);
    await foreach (ServiceEvent happened in seats.ReadEventsAsync(start))
    {
        if (happened.Position.Number != last + 1) gaps++;
        last = happened.Position.Number;
        if (happened.Is(out Sold? sale) && sale.Guest == guest) sold++;
        if (happened.Is(out Expired? lapse) && lapse.Guest == guest) expired++;
        if (sold == ToBuy && expired == ToAbandon) break;
    }

    Console.WriteLine($"The feed had {last - start.Number} events and {gaps} gaps: {sold} seats sold, {expired} holds expired");
}
