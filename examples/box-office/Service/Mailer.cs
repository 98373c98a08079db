using DEngine;

namespace Tickets;

/// <summary>Emails each ticket. A directory simulates the email provider.</summary>
public sealed class Mailer(IConfiguration configuration) : IEventHandler<Sold>
{
    private readonly DirectoryInfo _mailbox = Directory.CreateDirectory(configuration["Mailbox"] ?? "mail");

    // A new leader may redeliver an event with the same idempotency key. A real provider discards the duplicate. Here it overwrites the same file.
    public Task HandleAsync(Sold sold, EventContext context, CancellationToken cancellationToken) => File.WriteAllTextAsync(
        Path.Combine(_mailbox.FullName, $"{Uri.EscapeDataString(context.IdempotencyKey)}.txt"),
        $"Dear {sold.Guest}, seat {sold.Seat} is yours.\n", cancellationToken);
}
