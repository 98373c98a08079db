using Microsoft.EntityFrameworkCore;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>A model in which generated values travel through shared and composite keys.</summary>
public sealed class KeyContext(DbContextOptions<KeyContext> options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Member>().OwnsOne(m => m.Wallet, wallet => wallet.OwnsMany(w => w.Cards, card => card.HasKey("WalletMemberId", nameof(Card.Slot))));
        modelBuilder.Entity<Profile>().HasOne<Member>().WithOne().HasForeignKey<Profile>(p => p.Id);
        modelBuilder.Entity<Invoice>(invoice =>
        {
            invoice.HasKey(i => new { i.MemberId, i.Number });
            invoice.Property(i => i.Number).HasDefaultValueSql("0");
            invoice.HasOne<Member>().WithMany().HasForeignKey(i => i.MemberId);
        });
        modelBuilder.Entity<Remark>(remark =>
        {
            remark.HasOne<Profile>().WithMany().HasForeignKey(r => r.ProfileId);
            remark.HasOne<Invoice>().WithMany().HasForeignKey(r => new { r.MemberId, r.Number });
        });
    }

    public sealed class Member
    {
        public int Id { get; set; }

        public Wallet? Wallet { get; set; }
    }

    /// <summary>Shares the row of its member, and is the principal of rows in another table.</summary>
    public sealed class Wallet
    {
        public int Limit { get; set; }

        public List<Card> Cards { get; } = [];
    }

    public sealed class Card
    {
        public required string Slot { get; set; }
    }

    /// <summary>Shares the key of its member.</summary>
    public sealed class Profile
    {
        public int Id { get; set; }
    }

    /// <summary>Receives one part of its key from its member, and the other part from the database.</summary>
    public sealed class Invoice
    {
        public int MemberId { get; set; }

        public int Number { get; set; }
    }

    public sealed class Remark
    {
        public int Id { get; set; }

        public int? ProfileId { get; set; }

        public int? MemberId { get; set; }

        public int? Number { get; set; }
    }
}
