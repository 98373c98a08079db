using DEngine.Configuration;
using DEngine.Configuration.Loading;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Validates the options when the application starts, wherever they come from.</summary>
internal sealed class OptionsValidator : IValidateOptions<DEngineOptions>
{
    public ValidateOptionsResult Validate(string? name, DEngineOptions options)
    {
        ConfigurationResult result = ConfigurationLoader.Check(options);
        return result.Mistakes.Count == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(result.Mistakes.Select(error => error.ToString()));
    }
}
