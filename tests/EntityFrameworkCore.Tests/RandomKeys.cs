using Microsoft.EntityFrameworkCore;
using static DEngine.EntityFrameworkCore.Tests.KeyContext;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>Makes seeded saves to a <see cref="KeyContext"/>, whose temporary keys equal each other and the keys of stored rows.</summary>
internal sealed class RandomKeys(int seed, Func<KeyContext> open)
{
    private readonly Random _random = new(seed);

    /// <summary>Stores rows with the keys -1 to -3. The invoices' table is replaced, because EF Core cannot declare a counter in a composite key.</summary>
    public async Task CreateAsync()
    {
        await using KeyContext db = open();
        await db.Database.EnsureCreatedAsync();
        await db.Database.ExecuteSqlRawAsync("""
            DROP TABLE Invoice;
            CREATE TABLE Invoice (MemberId INTEGER NOT NULL REFERENCES Member, Number INTEGER PRIMARY KEY, UNIQUE (MemberId, Number));
            INSERT INTO Member (Id) VALUES (-1), (-2), (-3);
            INSERT INTO Profile VALUES (-1), (-2), (-3);
            INSERT INTO Invoice VALUES (-1, -1), (-2, -2), (-3, -3), (-3, 100)
            """);
    }

    /// <summary>Saves some new rows and changed foreign keys, and describes the outcome and the tracked entities.</summary>
    public async Task<string> NextAsync()
    {
        await using KeyContext db = open();
        List<Remark> remarks = await db.Set<Remark>().Where(r => r.ProfileId == null && r.MemberId == null).OrderBy(r => r.Id).Take(2).ToListAsync();
        List<(int Member, int Number)> invoices = [(-1, -1), (-2, -2), (-3, -3)];
        foreach (int id in (int[])[-1, -2, -3])
        {
            if (IsChosen()) AddMember(db, id);
            foreach (int number in (int[])[-1, -2])
            {
                if (!IsChosen()) continue;
                db.Add(new Invoice { MemberId = id, Number = number }).Property(i => i.Number).IsTemporary = true;
                invoices.Add((id, number));
            }
        }

        for (int i = _random.Next(1, 5); i > 0; i--) remarks.Add(new Remark());
        foreach (Remark remark in remarks)
        {
            if (IsChosen()) remark.ProfileId = -_random.Next(1, 4);
            if (IsChosen()) (remark.MemberId, remark.Number) = _random.Next(20) == 0 ? (-1, -3) : invoices[_random.Next(invoices.Count)];
            if (remark.Id == 0) db.Add(remark);
        }

        try
        {
            return $"ok {await db.SaveChangesAsync()}\n{db.ChangeTracker.DebugView.LongView}";
        }
        catch (DbUpdateException failure)
        {
            return $"failed {failure.InnerException?.Message}";
        }
    }

    private void AddMember(KeyContext db, int id)
    {
        var member = new Member { Id = id, Wallet = IsChosen() ? new Wallet { Cards = { new Card { Slot = "first" } } } : null };
        db.Add(member).Property(m => m.Id).IsTemporary = true;
        if (IsChosen()) db.Add(new Profile { Id = id });
    }

    private bool IsChosen() => _random.Next(2) == 0;
}
