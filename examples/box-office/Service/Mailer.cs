using DEngine;

namespace Tickets;

/// <summary>Mails each ticket. A directory stands in for the mail provider.</summary>
public sealed class Mailer(IConfiguration configuration) : IEventHandler<Sold>
{
    private readonly DirectoryInfo _mailbox = Directory.CreateDirectory(configuration["Mailbox"] ?? "mail");

    // A new leader may repeat an event, with the same key. A provider drops such a repeat; here it replaces the same file.
    public Task HandleAsync(Sold sold, EventContext context, CancellationToken cancellationToken) => File.WriteAllTextAsync(
        Path.Combine(_mailbox.FullName, $"{Uri.EscapeDataString(context.IdempotencyKey)}.txt"), $"Dear {sold.Guest}, seat {sold.Seat} is yours.\n", cancellationToken);
}
